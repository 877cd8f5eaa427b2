package storage_test

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"strings"
	"testing"

	"holdfast/errkind"
	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/raft/storage/memfs"
)

// Whatever is missing at the end of a log is noticed, and nothing is changed on disk.
func TestEndIsMissing(t *testing.T) {
	for name, c := range map[string]struct {
		lose func(m *memfs.FS, older []byte) // older is the newest segment as it was before the last run
		want string
	}{
		"the newest segment": {
			func(m *memfs.FS, _ []byte) { must(t, m.Remove(segmentPath(10))) },
			"the newest segment, 000000000000000a.log, is missing",
		},
		"a part of the newest segment": {
			func(m *memfs.FS, older []byte) { m.WriteFile(segmentPath(10), older) },
			"000000000000000a.log is damaged",
		},
		"all segments": {
			func(m *memfs.FS, _ []byte) {
				for n := range 10 {
					must(t, m.Remove(segmentPath(n+1)))
				}
			},
			"the newest segment, 000000000000000a.log, is missing",
		},
		"the log but for snapshots": {
			func(m *memfs.FS, _ []byte) {
				for n := range 10 {
					must(t, m.Remove(segmentPath(n+1)))
				}
				must(t, m.Remove(storage.EndFile(dir)))
			},
			"the log is missing, but the snapshot snap-0000000000000007-0000000000000003.snap exists",
		},
		"the end file": {
			func(m *memfs.FS, _ []byte) { must(t, m.Remove(storage.EndFile(dir))) },
			"the file end, which records where the log ends, is missing",
		},
		"all but an older log": {
			func(m *memfs.FS, _ []byte) {
				for n := 6; n <= 10; n++ {
					must(t, m.Remove(segmentPath(n)))
				}
				must(t, storage.WriteEnd(in(m, dir), 5))
			},
			"it ends at entry 5, but the snapshot snap-0000000000000007-0000000000000003.snap is at entry 7: the newer entries are missing",
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newFS(1)
			must(t, tenSegments(t, m).Close())
			older, err := m.ReadFile(segmentPath(10))
			must(t, err)
			l, _ := open(t, m, 0)
			writeSnapshot(t, m, dir, 10)
			must(t, l.Close())
			c.lose(m, older)
			before := m.Effects()

			exists, existsErr := storage.Exists(in(m, dir))
			_, _, openErr := storage.Open(in(m, dir), storage.Options{})
			_, verifyErr := storage.Verify(in(m, dir))
			createErr := storage.Create(in(m, dir), ident, first())
			for what, err := range map[string]error{"Open": openErr, "Verify": verifyErr, "Create": createErr, "Exists": existsErr} {
				if exists && (what == "Create" || what == "Exists") {
					continue // there are segments
				}
				if err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(errkind.Hint(err), "restore a backup") {
					t.Errorf("%s: got %v, want %q", what, err, c.want)
				}
			}
			if exists && !errors.Is(createErr, storage.ErrLogExists) {
				t.Errorf("Create: got %v", createErr)
			}
			if m.Effects() != before {
				t.Error("something was changed")
			}
		})
	}
}

// A crash before the marker of a received snapshot is written leaves a snapshot that is newer than the log.
// Nothing was lost.
func TestReceivedSnapshotWithoutMarker(t *testing.T) {
	from := newFS(1)
	writeSnapshot(t, from, dir, 10)
	file, _, err := storage.OpenSnapshotFile(in(from, dir), 7, 3)
	must(t, err)
	raw, err := io.ReadAll(file)
	must(t, errors.Join(err, file.Close()))
	done := false
	for n := 1; !done; n++ {
		for seed := range uint64(5) {
			m := newFS(seed)
			l := created(t, m, 0)
			m.CrashAt(n)
			err := func() error {
				w, err := storage.ReceiveSnapshot(in(m, dir), 7, 3)
				if err != nil {
					return err
				}
				if _, err := w.Write(raw); err != nil {
					return err
				}
				if err := w.Commit(); err != nil {
					return err
				}
				if err := l.Append(storage.Batch{Snapshot: received(7, 3), HardState: hard(3, 0, 7)}); err != nil {
					return err
				}
				return storage.RenameReceived(in(m, dir), 7, 3)
			}()
			done = err == nil
			m.Crash()
			_, s := open(t, m, 0)
			if s.Snapshot.IsZero() {
				if s.LastIndex() != 1 || done {
					t.Fatal(span(s))
				}
				continue
			}
			if _, err := readSnapshot(m, dir); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// A log of an older version has no log/end. It must be refused because of its version,
// not because of the missing file.
func TestOlderVersion(t *testing.T) {
	m := newFS(1)
	must(t, created(t, m, 0).Close())
	data, err := m.ReadFile(segmentPath(1))
	must(t, err)
	binary.LittleEndian.PutUint32(data[8:], 1)
	binary.LittleEndian.PutUint32(data[508:], crc32.Checksum(data[:508], crc32.MakeTable(crc32.Castagnoli)))
	m.WriteFile(segmentPath(1), data)
	must(t, m.Remove(storage.EndFile(dir)))
	_, _, err = storage.Open(in(m, dir), storage.Options{})
	if v, ok := errors.AsType[*storage.VersionError](err); !ok || v.Have != 1 || !strings.Contains(err.Error(), "rejoin this manager") {
		t.Errorf("got %v", err)
	}
}
