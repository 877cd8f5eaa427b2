package storage_test

import (
	"errors"
	"strings"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"holdfast/manager/state/raft/storage"
)

func noPause() error { return nil }

func TestCheckContentsFindsEveryWrongByte(t *testing.T) {
	for at := int64(0); ; at += 11 {
		m := newFS(1)
		l := created(t, m, 0)
		must(t, l.Append(storage.Batch{Entries: ents(2, 4, 1)}))
		must(t, errors.Join(l.CheckFiles(), l.CheckContents(noPause)))
		if at >= l.Metrics().LastSize {
			return
		}
		spoil(t, m, segmentPath(1), at)
		wantDamage(t, l.CheckContents(noPause), segmentPath(1))
		if err := l.CheckContents(noPause); err != nil || !l.Damaged() {
			t.Fatalf("byte %d: damaged: %t, and reported again as %v", at, l.Damaged(), err)
		}
	}
}

func TestCheckContentsPauses(t *testing.T) {
	l := created(t, newFS(1), 0)
	must(t, l.Append(storage.Batch{Entries: []*raftpb.Entry{ent(2, 1, strings.Repeat("x", 5*storage.CheckedAtOnce))}}))
	pauses := 0
	must(t, l.CheckContents(func() error { pauses++; return nil }))
	if pauses < 6 {
		t.Errorf("%d pauses for more than five reads", pauses)
	}
	errStop := errors.New("stop")
	if err := l.CheckContents(func() error { return errStop }); !errors.Is(err, errStop) || l.Damaged() {
		t.Errorf("damaged: %t, %v", l.Damaged(), err)
	}
}

// An open file keeps its space on the disk, so a check must not read on.
func TestCheckEndsWhenFileIsRemoved(t *testing.T) {
	m := newFS(1)
	l := created(t, m, 0)
	must(t, l.Append(storage.Batch{Entries: []*raftpb.Entry{ent(2, 1, strings.Repeat("x", 5*storage.CheckedAtOnce))}}))
	pauses := 0
	err := l.CheckContents(func() error {
		pauses++
		if pauses == 2 {
			return m.Remove(segmentPath(1))
		}
		return nil
	})
	if err == nil || pauses != 2 {
		t.Errorf("after %d pauses: %v", pauses, err)
	}
}

func TestCheckFiles(t *testing.T) {
	for _, path := range []string{segmentPath(1), segmentPath(10), dir + "/log/end"} {
		m := newFS(1)
		l := tenSegments(t, m)
		must(t, m.Remove(path))
		if err := l.CheckFiles(); err == nil || !strings.Contains(err.Error(), path) || !l.Damaged() {
			t.Errorf("without %s: %v", path, err)
		}
	}
}
