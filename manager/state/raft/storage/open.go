package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
)

// Create creates a log in dir with its first batch. It returns ErrLogExists if there is a log. The segment is
// written under a temporary name, synced and renamed, and its folder is synced, so that after a crash there is
// a complete log or none. After any other error there may be a log or not. Create blocks on the disk.
func Create(d Dir, id Identity, first Batch) error {
	if err := id.check(); err != nil {
		return err
	}
	first.NoSync = false
	if _, err := (&position{}).after(&first); err != nil {
		return fmt.Errorf("create raft log: %w", err)
	}
	numbers, temps, err := listSegments(d)
	if err != nil {
		return err
	}
	if len(numbers) > 0 {
		return fmt.Errorf("%s: %w", logDir(d.Path), ErrLogExists)
	}
	if _, err := checkEnd(d, nil); err != nil {
		return WithRemedy(err)
	}
	if err := makeFolders(d); err != nil {
		return fmt.Errorf("create raft log: %w", err)
	}
	if err := removeNames(d.FS, logDir(d.Path), temps); err != nil {
		return fmt.Errorf("create raft log: %w", err)
	}
	// From here on, a log without this file, or without a segment that the file refers to, is refused.
	if err := (logEnd{}).write(d); err != nil {
		return fmt.Errorf("create raft log: %w", err)
	}
	e := encoder{seq: 1 << runBits}
	h := segmentHeader{identity: id, number: 1}
	if _, err := e.segment(d.Keys, &h, &position{}, &first); err != nil {
		return fmt.Errorf("create raft log: %w", err)
	}
	f, err := createDurable(d.FS, logDir(d.Path), segmentName(1), e.buf)
	if err != nil {
		return fmt.Errorf("create raft log: %w", err)
	}
	return f.Close()
}

// segment encodes a new segment with its first batch, which repeats the state of the log (p) and then contains
// b. It returns the segment's chain.
func (e *encoder) segment(keys *Keys, h *segmentHeader, p *position, b *Batch) (chain uint32, err error) {
	h.firstSeq = e.seq
	e.reset(segmentHeaderSize)
	if err := e.repeatState(p); err != nil {
		return 0, err
	}
	if err := e.batch(b); err != nil {
		return 0, err
	}
	// The segment's header needs the length of the batch, and the batch's checksum needs the header's.
	h.created = int64(segmentHeaderSize + e.pad())
	h.encode(e.buf[:0], keys)
	crc := e.finish(h, segmentHeaderSize, 0)
	return extendChain(h.crc, crc), nil
}

// makeFolders creates dir and the folders in it, and makes them durable. If parents of dir were missing too,
// the caller must sync their folders.
func makeFolders(d Dir) error {
	for _, sub := range []string{logFolder, snapFolder} {
		if err := d.FS.MkdirAll(filepath.Join(d.Path, sub), 0o700); err != nil {
			return err
		}
	}
	if err := d.FS.SyncDir(d.Path); err != nil {
		return err
	}
	return d.FS.SyncDir(filepath.Dir(d.Path))
}

// createDurable creates a file with this content, atomically and durably. It returns the file, positioned at
// its end.
func createDurable(fsys FS, folder, name string, content []byte) (File, error) {
	path := filepath.Join(folder, name)
	f, err := fsys.Create(path + tempSuffix)
	if err != nil {
		return nil, err
	}
	_, err = f.Write(content)
	if err == nil {
		err = f.Sync()
	}
	if err == nil {
		err = fsys.Rename(path+tempSuffix, path)
	}
	if err == nil {
		err = fsys.SyncDir(folder)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func removeNames(fsys FS, folder string, names []string) error {
	for _, name := range names {
		if err := fsys.Remove(filepath.Join(folder, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// Open reads and checks the whole log, drops a torn end, and makes the log ready for Append.
//
// Everything that it returns is durable. Open writes and syncs again the part at the end that is not known to
// be synced, with a record that starts a new run after it. This is needed because a process that died may have
// left that part only in the page cache, and because the pages of a failed sync are not written by any later
// sync.
//
// Open returns ErrNoLog, or an error of the disk, or a *DamageError, *VersionError or *InconsistentError, after
// which nothing was changed on disk. It blocks on the disk, and needs memory for the largest segment in
// addition to the entries that it returns, which belong to the caller. The caller must check that
// State.Identity is the expected one, and ensure that only one process opens the folder.
func Open(d Dir, opts Options) (*Log, *State, error) {
	if opts.SegmentSize == 0 {
		opts.SegmentSize = DefaultSegmentSize
	}
	if opts.SegmentSize < 0 || opts.SegmentSize > MaxSegmentSize {
		return nil, nil, fmt.Errorf("raft log: segment size %d is not within 1 and %d", opts.SegmentSize, MaxSegmentSize)
	}
	ld, err := load(d)
	if err != nil {
		return nil, nil, WithRemedy(err)
	}
	if err := removeNames(d.FS, logDir(d.Path), ld.temps); err != nil {
		return nil, nil, fmt.Errorf("raft log: %w", err)
	}
	if err := d.FS.SyncDir(logDir(d.Path)); err != nil {
		return nil, nil, fmt.Errorf("raft log: %w", err)
	}
	if m := ld.state.Snapshot; m.Received { // a crash may have come before it was renamed
		if err := RenameReceived(d, m.Index, m.Term); err != nil {
			return nil, nil, err
		}
	}
	if opts.Check != nil {
		if err := opts.Check(ld.state); err != nil {
			return nil, nil, WithRemedy(err)
		}
	}
	l := &Log{
		dir: d, limit: opts.SegmentSize,
		header: ld.header, pos: ld.pos, segments: ld.segments,
		size: ld.tail.end, synced: ld.tail.synced, chain: ld.tail.chain,
		enc: encoder{seq: nextRun(ld.tail.next)}, reader: reader{places: ld.places},
	}
	l.metrics.dirSyncs.Add(1)
	l.reader.damaged.Store(ld.damaged)
	if err := l.startRun(ld.torn, ld.tail.mended); err != nil {
		if l.file != nil {
			err = errors.Join(err, l.file.Close())
		}
		return nil, nil, fmt.Errorf("repair raft log: %w", err)
	}
	return l, ld.state, nil
}

// startRun opens the newest segment and cuts off its torn end. It then writes again what is not known to be
// synced, with the first record of a new run after it, and syncs.
//
// A crash at any moment leaves a log that Open reads to the same state: the torn end was never synced, and the
// bytes that are written again do not change, except for the length that mendLength has found missing.
func (l *Log) startRun(torn, mended int64) error {
	path := segmentPath(l.dir, l.header.number)
	f, err := l.dir.FS.OpenAppend(path)
	if err != nil {
		return err
	}
	l.file = f
	if torn > 0 {
		if err := f.Truncate(l.size); err != nil {
			return err
		}
	}
	// Sync even if nothing was cut off now. An earlier run may have cut off a torn end and died before its
	// sync, and old bytes must not reappear behind what is written next.
	if err := l.sync(); err != nil {
		return err
	}
	from := l.synced
	again := make([]byte, l.size-from)
	if _, err := io.ReadFull(io.NewSectionReader(f, from, l.size-from), again); err != nil {
		return fmt.Errorf("read %s again: %w", path, err)
	}
	if mended > 0 {
		binary.LittleEndian.PutUint64(again[len(again)-trailerLengthSize:], uint64(mended))
	}
	if _, err := f.Seek(from, io.SeekStart); err != nil {
		return err
	}
	l.enc.reset(0)
	l.enc.close(l.enc.open(kindOpened, 0, 0, 0))
	end := from // until the sync, nothing after it is known to be on disk
	crc := l.enc.finish(l.header, l.size, end)
	if err := l.write(append(again, l.enc.buf...)); err != nil {
		return err
	}
	l.advance(int64(len(l.enc.buf)), crc)
	if err := l.sync(); err != nil {
		return err
	}
	l.synced = l.size
	return errors.Join(removeSynced(l.dir), l.writeEnd())
}
