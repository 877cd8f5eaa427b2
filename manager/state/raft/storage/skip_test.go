package storage_test

import (
	"errors"
	"testing"

	"pgregory.net/rapid"

	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/raft/storage/memfs"
)

// examine returns what Open would find, and writes nothing.
func examine(m *memfs.FS) (found *storage.State, err error) {
	errStop := errors.New("stop")
	_, _, err = storage.Open(in(m, dir), storage.Options{Check: func(s *storage.State) error { found = s; return errStop }})
	if errors.Is(err, errStop) {
		return found, nil
	}
	return nil, err
}

// needed describes the part of a state that the snapshot does not replace.
func needed(s *storage.State) string {
	rest := *s
	rest.Entries, rest.FirstIndex, rest.PrevTerm = s.Entries[s.Snapshot.Index+1-s.FirstIndex:], 0, 0
	return describe(&rest)
}

func spoil(t testing.TB, m *memfs.FS, path string, at int64) {
	t.Helper()
	b, err := m.ReadFile(path)
	must(t, err)
	b[at] ^= 1
	m.WriteFile(path, b)
}

func TestDamageBeforeTheSnapshot(t *testing.T) {
	for entry, opens := range map[uint64]bool{2: true, 5: true, 6: false, 7: false, 9: false} {
		m := newFS(1)
		l := created(t, m, 0)
		var at int64
		for i := uint64(2); i <= 9; i++ {
			if i == entry {
				at = l.Metrics().LastSize
			}
			must(t, l.Append(storage.Batch{Entries: ents(i, i, 1), HardState: hard(1, 1, i)}))
		}
		must(t, l.Append(storage.Batch{Snapshot: local(5, 1)}))
		must(t, l.Close())
		spoil(t, m, segmentPath(1), at+100)
		if !opens {
			_, err := examine(m)
			wantDamage(t, err, segmentPath(1))
			continue
		}
		l, s := open(t, m, 0)
		wantDamage(t, s.Skipped, segmentPath(1))
		if got, err := l.Entries(6, 10); err != nil || len(got) != 4 || s.FirstIndex > 6 || !l.Damaged() {
			t.Fatalf("entry %d: %s, %v", entry, span(s), err)
		}
		must(t, l.Append(storage.Batch{Snapshot: local(9, 1)}))
		must(t, l.Compact(9))
		must(t, l.Close())
		if _, s := open(t, m, 0); s.Skipped != nil || l.Damaged() {
			t.Errorf("entry %d: after a new snapshot: %v", entry, s.Skipped)
		}
	}
}

// Whatever part of a log is lost, it is refused, or it has everything that its snapshot does not replace.
func TestSkippingLosesNothing(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		m := newFS(1)
		l := created(t, m, rapid.SampledFrom([]int64{1, 2000, 0}).Draw(rt, "segment size"))
		terms := map[uint64]uint64{1: 1}
		last, commit, term, snapshot := uint64(1), uint64(1), uint64(1), uint64(0)
		for range rapid.IntRange(1, 25).Draw(rt, "steps") {
			switch step := rapid.IntRange(0, 9).Draw(rt, "step"); {
			case step < 2 && snapshot < commit:
				snapshot = rapid.Uint64Range(snapshot+1, commit).Draw(rt, "snapshot")
				must(t, l.Append(storage.Batch{HardState: hard(term, 1, commit), Snapshot: local(snapshot, terms[snapshot])}))
			case step == 2:
				last, term = last+2, term+1
				commit, snapshot, terms[last] = last, last, term
				must(t, l.Append(storage.Batch{HardState: hard(term, 1, commit), Snapshot: received(last, term)}))
			case step < 5:
				commit = rapid.Uint64Range(commit, last).Draw(rt, "commit")
				must(t, l.Append(storage.Batch{HardState: hard(term, 1, commit)}))
			case step == 5:
				from := rapid.Uint64Range(commit+1, last+1).Draw(rt, "from")
				last, term, terms[from] = from, term+1, term+1
				must(t, l.Append(storage.Batch{HardState: hard(term, 1, commit), Entries: ents(from, from, term)}))
			default:
				last, terms[last+1] = last+1, term
				must(t, l.Append(storage.Batch{Entries: ents(last, last, term)}))
			}
		}
		must(t, l.Close())
		intact, err := examine(m)
		must(t, err)
		for range rapid.IntRange(1, 3).Draw(rt, "faults") {
			path := segmentPath(rapid.IntRange(1, int(l.Metrics().Segments)).Draw(rt, "segment"))
			b, err := m.ReadFile(path)
			if err != nil || len(b) == 0 {
				continue
			}
			from := rapid.IntRange(0, len(b)-1).Draw(rt, "offset")
			switch rapid.IntRange(0, 5).Draw(rt, "fault") {
			case 0:
				must(t, m.Remove(path))
			case 1:
				m.WriteFile(path, b[:from])
			default:
				clear(b[from:min(len(b), from+rapid.IntRange(1, 600).Draw(rt, "length"))])
				m.WriteFile(path, b)
			}
		}
		if s, err := examine(m); err == nil && needed(s) != needed(intact) {
			rt.Fatalf("got\n%s\nwant\n%s", needed(s), needed(intact))
		}
	})
}

// A purged secret must leave the disk without waiting for a full segment.
func TestCompactRemovesWhatIsBeforeASnapshot(t *testing.T) {
	m := newFS(1)
	l := created(t, m, 0)
	must(t, l.Append(storage.Batch{Entries: ents(2, 5, 1), HardState: hard(1, 1, 5)}))
	must(t, l.Append(storage.Batch{Snapshot: local(5, 1)}))
	must(t, l.Compact(5))
	if _, err := m.ReadFile(segmentPath(1)); err == nil {
		t.Error("the segment with the entries still exists")
	}
}
