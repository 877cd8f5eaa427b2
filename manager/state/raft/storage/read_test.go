package storage_test

import (
	"errors"
	"fmt"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"holdfast/manager/state/raft/storage"
)

// Entries returns what was appended last at each index, across segments, snapshots, compactions and restarts.
func TestEntriesModel(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		fsys, size := newFS(1), rapid.SampledFrom([]int64{1, 2000, 0}).Draw(rt, "segment size")
		l := created(t, fsys, size)
		live := map[uint64]*raftpb.Entry{1: first().Entries[0]}
		low, last, commit, term := uint64(1), uint64(1), uint64(1), uint64(1)
		for range rapid.IntRange(1, 30).Draw(rt, "steps") {
			switch rapid.IntRange(0, 9).Draw(rt, "step") {
			case 0:
				must(t, l.Close())
				l, _ = open(t, fsys, size)
			case 1:
				commit, low = last, rapid.Uint64Range(low, last+1).Draw(rt, "first to keep")
				must(t, l.Append(storage.Batch{HardState: hard(term, 1, commit), Snapshot: local(last, live[last].GetTerm())}))
				must(t, l.Compact(low-1))
			case 2:
				last, term = last+2, term+1
				low, commit, live[last] = last+1, last, ent(last, term, "")
				must(t, l.Append(storage.Batch{HardState: hard(term, 1, commit), Snapshot: received(last, term)}))
				if _, err := l.Entries(last-2, last-1); !errors.Is(err, storage.ErrCompacted) {
					rt.Fatalf("an entry before a received snapshot: %v", err)
				}
			default:
				var b storage.Batch
				for range rapid.IntRange(1, 2).Draw(rt, "runs") { // the second can replace entries of the same batch
					from := rapid.Uint64Range(commit+1, last+1).Draw(rt, "from")
					last, term = from+rapid.Uint64Range(0, 5).Draw(rt, "more"), term+1
					b.Entries, b.HardState = append(b.Entries, ents(from, last, term)...), hard(term, 1, commit)
				}
				for _, e := range b.Entries {
					live[e.GetIndex()] = e
				}
				must(t, l.Append(b))
			}
			lo := rapid.Uint64Range(low, last+1).Draw(rt, "lo")
			hi := rapid.Uint64Range(lo, last+1).Draw(rt, "hi")
			got, err := l.Entries(lo, hi)
			if err != nil || uint64(len(got)) != hi-lo {
				rt.Fatalf("entries %d to %d: %d, %v", lo, hi, len(got), err)
			}
			for i, e := range got {
				if want := live[lo+uint64(i)]; !proto.Equal(e, want) {
					rt.Fatalf("got %v, want %v", e, want)
				}
			}
		}
	})
}

func TestEntriesReadsManyBatchesAtOnce(t *testing.T) {
	l := created(t, newFS(1), 0)
	for i := uint64(2); i < 100; i++ {
		must(t, l.Append(storage.Batch{Entries: ents(i, i, 1)}))
		must(t, l.Append(storage.Batch{HardState: hard(1, 1, i), NoSync: true}))
	}
	if got, err := l.Entries(1, 100); err != nil || len(got) != 99 || l.Metrics().Reads != 1 {
		t.Errorf("%d entries in %d reads: %v", len(got), l.Metrics().Reads, err)
	}
}

// Whichever byte of a batch is wrong or missing, Entries says so and returns nothing. The log then gets rid of the segment.
func TestEntriesNoticesDamage(t *testing.T) {
	for at := 0; ; at += 7 {
		for _, cut := range []bool{false, true} {
			fsys := newFS(1)
			l := created(t, fsys, 0)
			start := int(l.Metrics().LastSize)
			must(t, l.Append(storage.Batch{Entries: ents(2, 4, 1)}))
			data, err := fsys.ReadFile(segmentPath(1))
			must(t, err)
			if start+at >= int(l.Metrics().LastSize) {
				return
			}
			if data[start+at] ^= 1; cut {
				data = data[:start+at]
			}
			fsys.WriteFile(segmentPath(1), data)
			what := fmt.Sprintf("byte %d, cut: %t", at, cut)
			if got, err := l.Entries(1, 5); err == nil || errors.Is(err, storage.ErrCompacted) || got != nil || !l.Damaged() {
				t.Fatalf("%s: %v, %v", what, got, err)
			}
			must(t, l.Append(storage.Batch{HardState: hard(1, 1, 4), Snapshot: local(4, 1), Entries: ents(5, 5, 1)}))
			must(t, l.Compact(4))
			must(t, l.Close())
			if _, s := open(t, fsys, 0); l.Damaged() || s.FirstIndex != 5 || s.LastIndex() != 5 {
				t.Fatalf("%s: %s", what, describe(s))
			}
		}
	}
}
