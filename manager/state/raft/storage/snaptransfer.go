package storage

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
)

// SnapshotFile reads the raw bytes of a snapshot file, with the file's key, which is not encrypted. It must be used by
// one goroutine at a time.
type SnapshotFile struct {
	in   *SnapshotReader
	rest []byte // checked, but not returned yet
}

// OpenSnapshotFile opens a snapshot file to send it to another member, over an encrypted connection. It returns the
// number of bytes. The caller must close it. The file may be removed while it is open. The errors are those of OpenSnapshot.
func OpenSnapshotFile(d Dir, index, term uint64) (*SnapshotFile, int64, error) {
	in, err := OpenSnapshot(d, index, term)
	if err != nil {
		return nil, 0, err
	}
	header := in.header.encode(nil)
	return &SnapshotFile{in: in, rest: header[:]}, in.in.size, nil
}

// Read implements io.Reader. It returns only bytes whose checksum is correct.
func (f *SnapshotFile) Read(p []byte) (int, error) {
	for len(f.rest) == 0 {
		if f.in.err != nil {
			return 0, f.in.err
		}
		var h chunkHeader
		h, f.in.err = f.in.in.next()
		if f.in.err != nil {
			return 0, f.in.err
		}
		f.rest = f.in.in.buf
		if h.kind == chunkTrailer {
			f.in.err = io.EOF
		}
	}
	n := copy(p, f.rest)
	f.rest = f.rest[n:]
	return n, nil
}

// Close closes the file.
func (f *SnapshotFile) Close() error { return f.in.Close() }

// SnapshotSize returns the size of a snapshot file in bytes. It returns fs.ErrNotExist if there is none, or an
// error of the disk.
func SnapshotSize(d Dir, index, term uint64) (uint64, error) {
	f, err := d.FS.Open(snapPath(d.Path, index, term))
	if err != nil {
		return 0, fmt.Errorf("open snapshot: %w", err)
	}
	size, err := f.Size()
	return uint64(size), errors.Join(err, f.Close()) //nolint:gosec // a file's size
}

// SnapshotReceiver writes the raw bytes of a snapshot file that a peer sends, and encrypts the file's key. It must be
// used by one goroutine at a time.
type SnapshotReceiver struct {
	temp   tempFile
	header snapHeader
	keys   *Keys
	begin  []byte // the first bytes of the file, until the header is complete
	size   int64
	err    error // final
}

// ReceiveSnapshot starts to receive the snapshot at an index and term, under a temporary name. It fails with
// fs.ErrExist while another receiver is receiving it. The caller must end it with Commit or Abort, and must
// limit how much it writes. ReceiveSnapshot blocks on the disk.
func ReceiveSnapshot(d Dir, index, term uint64) (*SnapshotReceiver, error) {
	t, err := newTempFile(d, snapName(index, term), streamSuffix)
	t.name += receivedSuffix
	if err != nil {
		return nil, fmt.Errorf("receive snapshot: %w", err)
	}
	return &SnapshotReceiver{temp: t, header: snapHeader{index: index, term: term}, keys: d.Keys}, nil
}

// Write adds bytes. An error is final. It blocks on the disk.
func (r *SnapshotReceiver) Write(p []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}
	rest := p
	if missing := snapHeaderSize - len(r.begin); missing > 0 {
		n := min(missing, len(p))
		r.begin, rest = append(r.begin, p[:n]...), p[n:]
		if n < missing {
			return len(p), nil
		}
		if err := r.header.decode(r.temp.path(), r.begin, nil); err != nil {
			r.err = fmt.Errorf("receive snapshot: %w", err)
			return 0, r.err
		}
		header := r.header.encode(r.keys)
		rest = append(header[:], rest...)
	}
	n, err := r.temp.file.Write(rest)
	r.size += int64(n)
	if err != nil {
		r.err = fmt.Errorf("receive snapshot: %w", err)
		return 0, r.err
	}
	return len(p), nil
}

// Commit syncs the received file and checks all of it: every checksum, the trailer, and that it is the snapshot
// at the requested index and term. It then renames the file and syncs the folder. After Commit has returned nil
// the snapshot is complete and durable, and waits for its marker and RenameReceived. If the file is not valid,
// Commit removes it and returns a *DamageError or *VersionError. It blocks on the disk.
func (r *SnapshotReceiver) Commit() error {
	if r.err != nil {
		return r.err
	}
	err := r.temp.file.Sync()
	if err == nil {
		err = r.verify()
	}
	if err != nil {
		return errors.Join(fmt.Errorf("receive snapshot: %w", err), r.Abort())
	}
	r.err = fmt.Errorf("snapshot receiver: %w", ErrClosed)
	if err := r.temp.finish(); err != nil {
		return fmt.Errorf("receive snapshot: %w", err)
	}
	return nil
}

func (r *SnapshotReceiver) verify() error {
	in := io.NewSectionReader(r.temp.file, 0, r.size)
	sr, err := newSnapshotReader(r.temp.path(), in, r.size, r.header, r.keys)
	if err != nil {
		return err
	}
	return sr.drain()
}

// Abort removes the temporary file. After Commit or Abort it does nothing.
func (r *SnapshotReceiver) Abort() error {
	if errors.Is(r.err, ErrClosed) {
		return nil
	}
	r.err = fmt.Errorf("snapshot receiver: %w", ErrClosed)
	return r.temp.discard()
}

// RenameReceived gives a received snapshot its final name. Call it once the log has the snapshot's marker. It
// does nothing if the file was renamed before. It blocks on the disk.
func RenameReceived(d Dir, index, term uint64) error {
	path := snapPath(d.Path, index, term)
	err := d.FS.Rename(path+receivedSuffix, path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = d.FS.SyncDir(snapDir(d.Path))
	}
	if err != nil {
		return fmt.Errorf("rename received snapshot: %w", err)
	}
	return nil
}

// RemoveSnapshots removes all snapshot files except those in keep, and all temporary files, and syncs the
// folder. Call it only at the start, after the state was loaded from a snapshot in keep: no snapshot may be in
// progress, or complete and waiting for its marker. It blocks on the disk.
func RemoveSnapshots(d Dir, keep ...Marker) error {
	return removeSnapshots(d, func(f snapFile) bool {
		return f.kind != snapNamed ||
			!slices.ContainsFunc(keep, func(m Marker) bool { return m.Index == f.index && m.Term == f.term })
	})
}

// RemoveOldSnapshots removes the complete snapshot files below an index and syncs the folder. It keeps
// temporary files and newer snapshots, so it may be called at any time, from any goroutine. It blocks on the
// disk.
func RemoveOldSnapshots(d Dir, below uint64) error {
	return removeSnapshots(d, func(f snapFile) bool { return f.kind != snapTemporary && f.index < below })
}

func removeSnapshots(d Dir, remove func(snapFile) bool) error {
	removed := false
	err := eachSnapshot(d, func(f snapFile) error {
		if !remove(f) {
			return nil
		}
		removed = true
		err := d.FS.Remove(filepath.Join(snapDir(d.Path), f.name))
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
	if err == nil && removed {
		err = d.FS.SyncDir(snapDir(d.Path))
	}
	if err != nil {
		return fmt.Errorf("remove snapshots: %w", err)
	}
	return nil
}

// OtherSnapshotBytes returns the size of all files of snapshots, complete or not, except that of the snapshot at an index. It leaves out
// files that it cannot read.
func OtherSnapshotBytes(d Dir, index uint64) (bytes uint64) {
	eachSnapshot(d, func(f snapFile) error { //nolint:errcheck,gosec // see above
		if f.kind == snapNamed && f.index == index {
			return nil
		}
		withFile(d.FS, filepath.Join(snapDir(d.Path), f.name), func(_ string, file File) error { //nolint:errcheck,gosec // see above
			size, err := file.Size()
			bytes += uint64(size) //nolint:gosec // a file's size
			return err
		})
		return nil
	})
	return bytes
}
