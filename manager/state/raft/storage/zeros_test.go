package storage_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/raft/storage/memfs"
)

// withZeros returns an open log whose entries up to 5 are followed by zeros, and the offset at which those begin.
func withZeros(t *testing.T, m *memfs.FS) (l *storage.Log, end int) {
	t.Helper()
	l = created(t, m, 0)
	for i := uint64(2); i <= 5; i++ {
		must(t, l.Append(storage.Batch{Entries: ents(i, i, 1)}))
	}
	return l, int(l.Metrics().LastSize)
}

func TestSmallBatchesDoNotGrowTheFile(t *testing.T) {
	m := newFS(1)
	l, end := withZeros(t, m)
	before, err := m.ReadFile(segmentPath(1))
	must(t, err)
	must(t, l.Append(storage.Batch{Entries: ents(6, 6, 1)}))
	after, err := m.ReadFile(segmentPath(1))
	must(t, err)
	if len(before) <= end || len(after) != len(before) {
		t.Errorf("the log ends at %d, and its file has grown from %d to %d bytes", end, len(before), len(after))
	}
	must(t, l.CheckFiles())
	must(t, l.CheckContents(func() error { return nil }))
}

// Earlier releases check the length of each segment before the newest one, and expect nothing after the mark that Close writes.
func TestFinishedSegmentsHaveNoZeros(t *testing.T) {
	m := newFS(1)
	l, end := withZeros(t, m)
	must(t, l.Append(storage.Batch{Snapshot: local(1, 1)}))
	must(t, l.Append(storage.Batch{Entries: ents(6, 6, 1)}))
	must(t, l.Close())
	m.Crash()
	for number, want := range map[int]int{1: end, 2: int(l.Metrics().LastSize)} {
		data, err := m.ReadFile(segmentPath(number))
		must(t, err)
		if len(data) != want {
			t.Errorf("segment %d has %d bytes, and its batches %d", number, len(data), want)
		}
	}
}

func TestZerosAreNoLoss(t *testing.T) {
	m := newFS(1)
	withZeros(t, m)
	m.Crash()
	if _, s := open(t, m, 0); s.LastIndex() != 5 || s.Dropped != 0 || s.Skipped != nil || s.Clean {
		t.Errorf("opened as %s; dropped %d, skipped %v, clean %t", span(s), s.Dropped, s.Skipped, s.Clean)
	}
}

// Zeros in place of batches are as bad as a file that ends there: whatever is noticed of the one is noticed of the other.
func TestZerosDoNotHideACut(t *testing.T) {
	m := newFS(1)
	l, _ := withZeros(t, m)
	must(t, l.Close())
	l, _ = open(t, m, 0)
	recorded := int(l.Metrics().LastSize) // in log/end
	must(t, l.Append(storage.Batch{Entries: ents(6, 7, 1)}))
	whole, err := m.ReadFile(segmentPath(1))
	must(t, err)
	outcome := func(data []byte) string {
		disk := m.Clone(1)
		disk.WriteFile(segmentPath(1), data)
		s, err := storage.Verify(in(disk, dir))
		if err != nil {
			wantDamage(t, err, segmentPath(1))
			return "refused"
		}
		return span(s)
	}
	const batchAlign = 64
	for at := 512; at < int(l.Metrics().LastSize); at += batchAlign {
		cut, zeroed := outcome(whole[:at]), outcome(slices.Concat(whole[:at], make([]byte, len(whole)-at)))
		if zeroed != cut && zeroed != "refused" || at < recorded && zeroed != "refused" {
			t.Errorf("with the end at %d of %d recorded bytes: %s if it is cut, and %s if it is zeroed", at, recorded, cut, zeroed)
		}
	}
}

// Wherever the disk loses the end of what was recorded as synced, the log opens, and reports the loss once.
func TestLostWritesAreReported(t *testing.T) {
	m := newFS(1)
	l, from := withZeros(t, m)
	for i := uint64(6); i <= 9; i++ {
		must(t, l.Append(storage.Batch{Entries: ents(i, i, 1)}))
		must(t, l.RecordSynced())
	}
	to := int(l.Metrics().LastSize)
	m.Crash()
	whole, err := m.ReadFile(segmentPath(1))
	must(t, err)

	for at := from; at <= to; at += 16 {
		for _, zeros := range []int{0, len(whole) - at} {
			disk := m.Clone(1)
			disk.WriteFile(segmentPath(1), slices.Concat(whole[:at], make([]byte, zeros)))
			if _, s := open(t, disk, 0); s.EndOffset+s.Lost != int64(to) || (s.Lost > 0) != (s.LastIndex() < 9) {
				t.Errorf("%d of %d bytes and %d zeros: opened as %s, with %d lost bytes", at, to, zeros, span(s), s.Lost)
			}
			disk.Crash()
			if _, s := open(t, disk, 0); s.Lost != 0 {
				t.Errorf("%d of %d bytes and %d zeros: the loss is reported again", at, to, zeros)
			}
		}
	}
}

// The power fails at each operation of one history, and each time other sectors of the unsynced writes survive.
func TestPowerFailsAtEveryStep(t *testing.T) {
	t.Parallel()
	const segmentSize, survivals = 20 << 10, 6
	for step, finished := 1, false; !finished; step++ {
		m := newFS(uint64(step))
		r := &run{t: t, fs: m, log: created(t, m, segmentSize), legal: []*model{newModel().after(first())}}
		m.CrashAt(step)
		finished = r.writeHistory()
		m.CrashAt(0)
		for seed := range uint64(survivals) {
			after := &run{t: t, fs: m.Clone(seed), rng: rand.New(rand.NewPCG(seed, 1)), legal: r.legal, note: []string{fmt.Sprint("step ", step)}}
			after.fs.Crash()
			if s, err := storage.Verify(in(after.fs, dir)); err == nil && s.Lost != 0 {
				t.Errorf("step %d, seed %d: a power failure is reported as the loss of %d synced bytes", step, seed, s.Lost)
			}
			after.reopen()
			must(t, after.log.Append(storage.Batch{HardState: hard(9, 0, after.now().hs.GetCommit())}))
		}
		if finished && step < 60 {
			t.Errorf("the history has only %d steps", step)
		}
	}
}

// writeHistory writes small, large and unsynced batches across several segments, and closes the log. It reports whether it got to the end.
func (r *run) writeHistory() bool {
	for i, size := range []int{10, 600, 0, 0, 3000, 10, 17_000, 10, 0, 5000, 9000, 700, 0, 10} {
		m := r.now()
		b := storage.Batch{HardState: hard(1, 1, m.last), NoSync: size == 0}
		if size > 0 {
			b.Entries = append(b.Entries, ent(m.last+1, 1, strings.Repeat("x", size)))
		}
		if i == 11 {
			b.Snapshot = local(m.last, 1)
		}
		r.legal = append(r.legal, m.after(b))
		if r.log.Append(b) != nil {
			return false
		}
		if !b.NoSync {
			r.legal = r.legal[len(r.legal)-1:]
		}
		if r.log.RecordSynced() != nil {
			return false
		}
	}
	return r.log.Close() == nil
}

func TestTornBatchInZerosIsReported(t *testing.T) {
	m := newFS(1)
	l, end := withZeros(t, m)
	must(t, l.Append(storage.Batch{Entries: append(ents(6, 6, 1), ent(7, 1, strings.Repeat("x", 2000)))}))
	data, err := m.ReadFile(segmentPath(1))
	must(t, err)
	torn := end&^511 + 1024
	m.WriteFile(segmentPath(1), slices.Concat(data[:torn], bytes.Repeat([]byte{0}, len(data)-torn)))
	if _, s := open(t, m, 0); s.LastIndex() != 5 || s.Dropped == 0 || s.Dropped > int64(torn-end) {
		t.Errorf("opened as %s, and dropped %d bytes of %d", span(s), s.Dropped, torn-end)
	}
}

// A write into zeros can stop at any byte. The batch is then dropped, or kept if only its length is missing, and the log can be used.
func TestWriteIntoZerosStopsAtEveryByte(t *testing.T) {
	m := newFS(1)
	l, from := withZeros(t, m)
	must(t, l.Append(storage.Batch{Entries: ents(6, 9, 1)}))
	to := int(l.Metrics().LastSize)
	whole, err := m.ReadFile(segmentPath(1))
	must(t, err)
	for at := from; at <= to; at++ {
		disk := m.Clone(1)
		disk.WriteFile(segmentPath(1), slices.Concat(whole[:at], make([]byte, to+1000-at)))
		want := uint64(5)
		if at >= to-8 {
			want = 9
		}
		l, _ := open(t, disk, 0)
		must(t, l.Close())
		if _, s := open(t, disk, 0); s.LastIndex() != want {
			t.Errorf("%d of %d bytes: opened as %s", at-from, to-from, span(s))
		}
	}
}

// No flipped bit makes the last batch, which may have been acknowledged, look torn.
func TestFlippedBitBeforeZerosLosesNothing(t *testing.T) {
	m := newFS(1)
	l, from := withZeros(t, m)
	must(t, l.Append(storage.Batch{Entries: append(ents(6, 6, 1), ent(7, 1, "pad"))}))
	to := int(l.Metrics().LastSize)
	if length := to - from; length&(length-1) != 0 {
		t.Fatalf("the batch has %d bytes; only a power of two becomes zero through one bit", length)
	}
	whole, err := m.ReadFile(segmentPath(1))
	must(t, err)
	for bit := from * 8; bit < to*8; bit++ {
		data := slices.Clone(whole[:to+1000])
		data[bit/8] ^= 1 << (bit % 8)
		m.WriteFile(segmentPath(1), data)
		if s, err := storage.Verify(in(m, dir)); err == nil && s.LastIndex() != 7 {
			t.Errorf("with bit %d of the batch flipped, the log opens as %s", bit-from*8, span(s))
		}
	}
}
