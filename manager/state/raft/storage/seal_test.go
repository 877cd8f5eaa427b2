package storage_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/raft/storage/memfs"
)

const secret = "correct horse battery staple"

// secretLog returns a log and a snapshot that contain a secret.
func secretLog(t *testing.T) *memfs.FS {
	m := newFS(1)
	l := created(t, m, 0)
	must(t, l.Append(storage.Batch{Entries: ents(2, 7, 3), HardState: hard(3, 0, 7)}))
	w, err := storage.CreateSnapshot(in(m, dir), 7, 3)
	must(t, err)
	must(t, w.Section("secrets"))
	must(t, w.Record([]byte(secret)))
	must(t, w.Commit())
	must(t, l.Append(storage.Batch{Snapshot: local(7, 3)}))
	must(t, l.Append(storage.Batch{Entries: append(ents(8, 8, 3), ent(9, 3, secret))}))
	must(t, l.Close())
	return m
}

// files returns the segments and the snapshot of secretLog.
func files(t *testing.T, m *memfs.FS) map[string][]byte {
	all := map[string][]byte{}
	for _, path := range []string{segmentPath(1), snapFile} {
		b, err := m.ReadFile(path)
		must(t, err)
		all[path] = b
	}
	return all
}

func TestNothingIsReadable(t *testing.T) {
	m := secretLog(t)
	for path, b := range files(t, m) {
		for _, plain := range []string{secret, "entry ", "secrets"} {
			if bytes.Contains(b, []byte(plain)) {
				t.Errorf("%s contains %q", path, plain)
			}
		}
	}
}

// New files use the first key. The older ones need theirs.
func TestReplacedKey(t *testing.T) {
	m := secretLog(t)
	older, newer := in(m, dir), in(m, dir)
	newer.Keys = storage.NewKeys(storage.Key{9})
	_, _, err := storage.Open(newer, storage.Options{})
	wantDamage(t, err, segmentPath(1))

	l, s := open(t, m, 0)
	if got := string(s.Entries[len(s.Entries)-1].GetData()); got != secret {
		t.Fatal(got)
	}
	must(t, l.Close())
	newer.Keys = storage.NewKeys(storage.Key{1, 2, 3}, storage.Key{4})
	l, _, err = storage.Open(newer, storage.Options{})
	must(t, err)
	newer.Keys.Renew(storage.Key{9})
	must(t, l.Append(storage.Batch{Entries: ents(10, 10, 3)}))
	must(t, l.Append(storage.Batch{Entries: ents(11, 11, 3)}))
	if got := l.Metrics().Segments; got != 3 {
		t.Fatalf("%d segments, want one for each key, and one for the snapshot", got)
	}
	must(t, l.Close())
	_, err = storage.Verify(newer)
	must(t, err)
	if newer.Keys.Forget(); !slices.Equal(newer.Keys.All(), []storage.Key{{9}, {1, 2, 3}}) {
		t.Error("the wrong keys were forgotten")
	}
	_, err = storage.Verify(older)
	wantDamage(t, err, segmentPath(3))
}

// Who changes a file, and its checksums with it, is noticed, too.
func TestForgery(t *testing.T) {
	m := secretLog(t)
	for path, b := range files(t, m) {
		for _, at := range []int{len(b) - 100, len(b) - 300} {
			forged := bytes.Clone(b)
			forged[at] ^= 1
			if path == snapFile {
				storage.FixSnapshotChecksums(forged)
			} else {
				storage.FixSegmentChecksums(forged)
			}
			m.WriteFile(path, forged)
			s, err := storage.Verify(in(m, dir))
			if err == nil {
				err = s.Skipped
			}
			wantDamage(t, err, path)
		}
		m.WriteFile(path, b)
	}
}

func TestKeyIsNotPrinted(t *testing.T) {
	key := storage.NewKey()
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%x", "%d"} {
		if got := fmt.Sprintf(verb, key); got != "REDACTED" {
			t.Errorf("%s prints %s", verb, got)
		}
	}
}
