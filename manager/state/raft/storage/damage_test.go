package storage_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/raft/storage/memfs"
)

// boundary is a length of the newest segment at which the log is complete, and the state there.
type boundary struct {
	size  int64
	state string
}

// sample returns a log with several batches, markers and segments, and the ends of those batches in the newest
// segment that may be torn. how says how the log ends: "closed", "open", "synced" with commit indexes that were
// not synced, or "killed" with a last batch of many sectors.
func sample(t testing.TB, how string) (*memfs.FS, []boundary) {
	m := newFS(1)
	l := created(t, m, 1500)
	var bounds []boundary
	mark := func() {
		_, s, err := storage.Open(in(m.Clone(1), dir), storage.Options{})
		must(t, err)
		bounds = append(bounds, boundary{l.Metrics().LastSize, describe(s)})
	}
	step := func(b storage.Batch) {
		was := l.Metrics().Segments
		must(t, l.Append(b))
		if l.Metrics().Segments != was {
			bounds = nil
		}
		mark()
	}
	step(storage.Batch{Entries: ents(2, 5, 1)})
	step(storage.Batch{HardState: hard(2, 2, 3), Entries: ents(4, 8, 2)})
	step(storage.Batch{Snapshot: local(3, 1)})
	step(storage.Batch{Entries: ents(9, 12, 2), HardState: hard(2, 2, 8)})
	step(storage.Batch{HardState: hard(2, 2, 9), NoSync: true})
	must(t, l.Close())
	l, _ = open(t, m, 1500)
	step(storage.Batch{Snapshot: received(20, 3), HardState: hard(3, 0, 20)})
	step(storage.Batch{Entries: ents(21, 22, 3)})
	if l.Metrics().Segments < 2 {
		t.Fatal("one segment only")
	}
	switch how {
	case "closed":
		must(t, l.Close())
		mark()
	case "synced":
		step(storage.Batch{HardState: hard(3, 0, 21), NoSync: true})
		step(storage.Batch{HardState: hard(3, 0, 22), NoSync: true})
	case "killed":
		step(storage.Batch{Entries: []*raftpb.Entry{ent(23, 3, strings.Repeat("some data ", 50)), ent(24, 3, strings.Repeat("\x00", 1100))}})
	}
	_, end, err := storage.End(in(m, dir))
	must(t, err)
	return m, slices.DeleteFunc(bounds, func(b boundary) bool { return b.size < end })
}

// newest returns the path and the bytes of the newest segment.
func newest(t testing.TB, m *memfs.FS) (string, []byte) {
	number, _, err := storage.End(in(m, dir))
	must(t, err)
	b, err := m.ReadFile(segmentPath(int(number)))
	must(t, err)
	return segmentPath(int(number)), b
}

var ends = []string{"closed", "open", "synced", "killed"}

// Every flip of a single bit is noticed. The log opens only if the bit is in a part that the snapshot has replaced.
func TestEveryBitFlip(t *testing.T) {
	for _, end := range ends {
		t.Run(end, func(t *testing.T) {
			t.Parallel()
			m, _ := sample(t, end)
			names, err := m.ReadDir(dir + "/log")
			must(t, err)
			flips := 0
			_, intact := open(t, m.Clone(1), 0)
			if end != ends[0] {
				names = names[len(names)-2:] // the older ones are the same
			}
			for _, name := range names {
				path := dir + "/log/" + name
				b, err := m.ReadFile(path)
				must(t, err)
				for bit := range len(b) * 8 {
					b[bit/8] ^= 1 << (bit % 8)
					m.WriteFile(path, b)
					b[bit/8] ^= 1 << (bit % 8)
					s, err := examine(m)
					if err == nil && (s.Skipped == nil || needed(s) != needed(intact)) {
						t.Fatalf("bit %d of byte %d of %s: not detected", bit%8, bit/8, path)
					}
					if err == nil {
						err = s.Skipped
					}
					wantDamage(t, err, "")
					flips++
				}
				m.WriteFile(path, b)
			}
			t.Logf("%d flips, all detected", flips)
			if _, err := storage.Verify(in(m, dir)); err != nil && !strings.Contains(err.Error(), "open snapshot") {
				t.Fatal(err)
			}
		})
	}
}

// A log that is cut off anywhere in its newest segment has the state after its last complete batch, or is
// refused if it is known to have been longer.
func TestEveryTruncation(t *testing.T) {
	for _, end := range ends {
		t.Run(end, func(t *testing.T) {
			m, bounds := sample(t, end)
			path, b := newest(t, m)
			if last := bounds[len(bounds)-1].size; last != int64(len(b)) {
				t.Fatalf("the last batch ends at %d of %d", last, len(b))
			}
			for cut := range len(b) + 1 {
				for _, zeros := range []int{0, 3000} { // the end may be preallocated and never written
					for zeros > 0 && cut < len(b) && b[cut] == 0 {
						cut++ // these bytes are zero in any case
					}
					want := ""
					for _, bound := range bounds {
						if lacksOnlyLength := zeros > 0 && bound.size-8 <= int64(cut); bound.size <= int64(cut) || lacksOnlyLength && want != "" {
							want = bound.state
						}
					}
					m.WriteFile(path, append(b[:cut:cut], make([]byte, zeros)...))
					_, s, err := storage.Open(in(m.Clone(1), dir), storage.Options{})
					switch {
					case want == "" && zeros == 0:
						wantDamage(t, err, path)
					case want == "":
						if err == nil {
							t.Fatalf("cut at %d of %d, %d zeros: not refused", cut, len(b), zeros)
						}
					case err != nil || describe(s) != want:
						t.Fatalf("cut at %d of %d: %v\n%swant\n%s", cut, len(b), err, describe(s), want)
					}
				}
			}
		})
	}
}

// Sectors of zeros in the last batch are a torn end. In any other batch they are damage.
func TestZeroSectors(t *testing.T) {
	m, bounds := sample(t, "killed")
	path, b := newest(t, m)
	start := bounds[len(bounds)-2].size
	want := bounds[len(bounds)-2].state
	zeroed := func(from, to int64) (*storage.State, error) {
		c := append([]byte(nil), b...)
		clear(c[from:to])
		m.WriteFile(path, c)
		_, s, err := storage.Open(in(m.Clone(1), dir), storage.Options{})
		return s, err
	}
	for from := int64(0); from < int64(len(b)); from += 512 {
		for to := from + 512; to < int64(len(b))+512; to += 512 {
			if from < start {
				// The header of the last batch says that everything before it is synced.
				_, err := zeroed(from, min(to, start))
				wantDamage(t, err, path)
			}
			if to > start {
				s, err := zeroed(max(from, start), min(to, int64(len(b))))
				left := slices.Concat(b[start:max(from, start)], make([]byte, min(to, int64(len(b)))-max(from, start)), b[min(to, int64(len(b))):])
				if err != nil || describe(s) != want || s.Dropped != int64(len(bytes.TrimRight(left, "\x00"))) {
					t.Fatalf("zeros from %d to %d, batch at %d: %v", from, to, start, err)
				}
			}
		}
	}
}

// If the last batch is torn, a flipped bit in it changes nothing or is refused, and one before it is refused.
func TestFlipsBesideATornEnd(t *testing.T) {
	m, bounds := sample(t, "killed")
	path, whole := newest(t, m)
	start, want := bounds[len(bounds)-2].size, bounds[len(bounds)-2].state
	for torn := start / 512; torn*512 < int64(len(whole)); torn++ {
		b := append([]byte(nil), whole...)
		clear(b[max(torn*512, start):min((torn+1)*512, int64(len(b)))])
		for i := range b {
			bit := byte(1) << ((i + int(torn)) % 8)
			b[i] ^= bit
			m.WriteFile(path, b)
			b[i] ^= bit
			_, s, err := storage.Open(in(m.Clone(1), dir), storage.Options{})
			switch {
			case err != nil:
				wantDamage(t, err, path)
			case int64(i) < start:
				t.Fatalf("a flip at %d is taken for the torn end at %d", i, start)
			case describe(s) != want:
				t.Fatalf("flip at %d, torn at %d: another state", i, torn*512)
			}
		}
	}
}

// After a closing mark, only the first record of a run that got no further can be torn.
func TestAfterClosingMark(t *testing.T) {
	m := newFS(1)
	l := created(t, m, 0)
	must(t, l.Close())
	at := l.Metrics().LastSize
	end, err := m.ReadFile(storage.EndFile(dir))
	must(t, err)
	l, _ = open(t, m, 0)
	opened := l.Metrics().LastSize
	must(t, l.Append(storage.Batch{Entries: ents(2, 2, 1)}))
	b, err := m.ReadFile(segmentPath(1))
	must(t, err)
	const smallest = 192
	if opened != at+smallest {
		t.Fatal(at, opened)
	}
	clear(b[at:opened])
	m.WriteFile(segmentPath(1), b)
	_, err = storage.Verify(in(m, dir))
	wantDamage(t, err, segmentPath(1))
	m.WriteFile(segmentPath(1), b[:opened])
	_, err = storage.Verify(in(m, dir))
	wantDamage(t, err, segmentPath(1))
	m.WriteFile(storage.EndFile(dir), end) // as if that run had ended before it wrote log/end
	s, err := storage.Verify(in(m, dir))
	if err != nil || s.Dropped != 0 || s.Clean {
		t.Fatal(err, s)
	}
}

func TestVersions(t *testing.T) {
	m := newFS(1)
	must(t, created(t, m, 0).Close())
	b, err := m.ReadFile(segmentPath(1))
	must(t, err)
	for _, at := range []int{8, 12} { // version, encryption
		c := append([]byte(nil), b...)
		c[at] = 9
		storage.FixSegmentHeader(c)
		m.WriteFile(segmentPath(1), c)
		if _, err := storage.Verify(in(m, dir)); err == nil || !strings.Contains(err.Error(), "9, which this version does not read") {
			t.Fatal(err)
		}
	}
}
