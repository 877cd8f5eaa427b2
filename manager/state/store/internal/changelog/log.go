package changelog

import (
	"fmt"
	"iter"
	"slices"
	"sort"
	"time"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state/store/internal/records"
)

// Log holds the changes of the newest revisions. It is part of the root. Successive roots share its arrays, of
// which each sees its own part, and only Apply appends to them.
//
// The newest revisions, which are those that watchers and writers need, are in the tail. The older ones are packed into blocks. Where
// the blocks begin and end differs between members, and has no effect on any result.
type Log struct {
	blocks []*block // the first one may begin at or below the floor
	tail   []*Entry // the revisions after the blocks, up to the root's
	count  int      // of revisions above the floor
	bytes  int      // their size
	floor  uint64   // oldest revision that can be read
	weight int      // memory that the tail takes

	recent      int // number of the newest entries, whose objects may be kept decoded, too
	recentBytes int // their size
}

// Limits of the newest revisions, whose objects are kept decoded. Decoded objects take several times as much memory.
const (
	keepDecoded      = 256
	keepDecodedBytes = 1 << 20
)

// blocksInTail is the size of the tail, in blocks.
const blocksInTail = 8

// After returns an empty log that begins after a revision.
func After(floor uint64) Log { return Log{floor: floor} }

func yieldAll(entries []*Entry, yield func(*Entry) bool) bool {
	for _, e := range entries {
		if !yield(e) {
			return false
		}
	}
	return true
}

func yieldBackward(entries []*Entry, yield func(*Entry) bool) bool {
	for _, e := range slices.Backward(entries) {
		if !yield(e) {
			return false
		}
	}
	return true
}

// Last returns the newest revision.
func (l *Log) Last() uint64 { return l.floor + uint64(l.count) } //nolint:gosec // a count

// PackedUpTo returns the revision after which the tail begins.
func (l *Log) PackedUpTo() uint64 { return l.Last() - uint64(len(l.tail)) }

// Push adds an entry.
func (l *Log) Push(e *Entry) {
	l.tail = append(l.tail, e)
	l.count++
	l.bytes += e.Size
	l.weight += e.Weight()
	l.recent++
	l.recentBytes += e.Size
	for l.recent > keepDecoded || l.recentBytes > keepDecodedBytes && l.recent > 1 {
		old := l.tail[len(l.tail)-l.recent]
		old.age()
		l.recent--
		l.recentBytes -= old.Size
	}
}

// shift removes the oldest entry from the tail, and returns it.
func (l *Log) shift() *Entry {
	e := l.tail[0]
	if len(l.tail) == l.recent {
		e.age() // a reader may keep an older root, which has the entry, for a long time
		l.recent--
		l.recentBytes -= e.Size
	}
	l.tail, l.weight = l.tail[1:], l.weight-e.Weight()
	return e
}

// Pack moves the oldest entries of the tail into blocks, until the tail takes at most about tailBytes of memory.
func (l *Log) Pack(tailBytes int, p *Packer) {
	if l.weight <= tailBytes {
		return
	}
	for l.weight > tailBytes {
		entries, rest := l.tail, l.weight-tailBytes/blocksInTail
		for l.shift(); l.weight > rest; {
			l.shift()
		}
		l.blocks = append(l.blocks, p.pack(entries[:len(entries)-len(l.tail)]))
	}
	l.tail = slices.Clone(l.tail) // so that the packed entries can be freed
}

// Trim removes the entries up to a revision, and the oldest ones over the limits. Sizes and counts are the same on every
// member, so the floor is too.
func (l *Log) Trim(upTo uint64, maxEntries, maxBytes int) {
	blocks, tail := len(l.blocks), len(l.tail)
	for l.count > 0 && (l.floor < upTo || l.count > maxEntries || l.count > 1 && l.bytes > maxBytes) {
		l.bytes -= int(l.stamp(l.floor + 1).size)
		l.floor++
		l.count--
		if len(l.blocks) == 0 {
			l.shift()
		} else if l.blocks[0].last() == l.floor {
			l.blocks = l.blocks[1:]
		}
	}
	l.floor = max(l.floor, upTo)
	// The arrays are cloned so that what was removed from them can be freed.
	if len(l.blocks) < blocks {
		l.blocks = slices.Clone(l.blocks)
	}
	if len(l.tail) < tail && l.floor == upTo {
		l.tail = slices.Clone(l.tail)
	}
}

// blocksFrom returns the block that contains a revision and all later ones.
func (l *Log) blocksFrom(revision uint64) []*block {
	return l.blocks[sort.Search(len(l.blocks), func(i int) bool { return l.blocks[i].last() >= revision }):]
}

// Unpacked returns the entry of a revision if it is in the tail, and otherwise nil.
func (l *Log) Unpacked(revision uint64) *Entry {
	if before := l.PackedUpTo(); before < revision && revision <= l.Last() {
		return l.tail[revision-before-1]
	}
	return nil
}

// Entry returns the entry of a revision, or nil if it is not in the log. It may have to unpack a block.
func (l *Log) Entry(revision uint64) *Entry {
	if revision <= l.floor || revision > l.PackedUpTo() {
		return l.Unpacked(revision)
	}
	b := l.blocksFrom(revision)[0]
	return b.unpack()[revision-b.first]
}

// stamp returns the time and the size of a revision that is in the log. It unpacks nothing.
func (l *Log) stamp(revision uint64) stamp {
	if e := l.Unpacked(revision); e != nil {
		return e.stamp()
	}
	b := l.blocksFrom(revision)[0]
	return b.stamps[revision-b.first]
}

// LastChangeTo returns the last revision that changed an object of a kind, or a later one if that cannot be told without unpacking.
func (l *Log) LastChangeTo(kind holdfast.Kind) uint64 {
	for _, e := range slices.Backward(l.tail) {
		if e.ChangedKinds().Has(kind) {
			return e.Revision
		}
	}
	for _, b := range slices.Backward(l.blocks) {
		if b.kinds.Has(kind) {
			return b.last()
		}
	}
	return l.floor
}

// ChangesOf yields the changes to a table after one revision, up to and including another, oldest first.
func (l *Log) ChangesOf(t *records.Table, after, upTo uint64) iter.Seq[*Change] {
	return func(yield func(*Change) bool) {
		for e := range l.Forward(after, upTo, ChangingKinds(KindsOf(t.Kind.Number))) {
			for i := range e.Changes {
				if c := &e.Changes[i]; c.Table == t && !yield(c) {
					return
				}
			}
		}
	}
}

// Forward yields the entries after one revision, up to and including another, oldest first. It skips those that are not in the log,
// and those in blocks that are not wanted.
func (l *Log) Forward(after, upTo uint64, wanted Filter) iter.Seq[*Entry] {
	return func(yield func(*Entry) bool) {
		for _, b := range l.blocksBetween(after, upTo) {
			if wanted(b) && !yieldAll(l.within(b.unpack(), after, upTo), yield) {
				return
			}
		}
		yieldAll(l.within(l.tail, after, upTo), yield)
	}
}

// Backward is like forward, but yields the newest entry first.
func (l *Log) Backward(after, upTo uint64, wanted Filter) iter.Seq[*Entry] {
	return func(yield func(*Entry) bool) {
		if !yieldBackward(l.within(l.tail, after, upTo), yield) {
			return
		}
		for _, b := range slices.Backward(l.blocksBetween(after, upTo)) {
			if wanted(b) && !yieldBackward(l.within(b.unpack(), after, upTo), yield) {
				return
			}
		}
	}
}

func (l *Log) blocksBetween(after, upTo uint64) []*block {
	if after >= min(upTo, l.PackedUpTo()) {
		return nil
	}
	blocks := l.blocksFrom(after + 1)
	return blocks[:sort.Search(len(blocks), func(i int) bool { return blocks[i].first > upTo })]
}

// within returns those of some successive entries that are above the floor, after one revision, and not after another.
func (l *Log) within(entries []*Entry, after, upTo uint64) []*Entry {
	if len(entries) == 0 {
		return nil
	}
	before := entries[0].Revision - 1
	after, upTo = max(after, l.floor, before), min(upTo, before+uint64(len(entries)))
	if after >= upTo {
		return nil
	}
	return entries[after-before : upTo-before]
}

// DropDecoded frees the decoded objects of the newest revisions. Any goroutine may call it.
func (l *Log) DropDecoded() {
	for _, e := range l.tail[len(l.tail)-l.recent:] {
		e.recent.Store(nil)
	}
}

// Detach gives the log arrays of its own to append to.
func (l *Log) Detach() { l.blocks, l.tail = slices.Clip(l.blocks), slices.Clip(l.tail) }

// Floor returns the oldest revision whose state can be read. The log has the changes of the revisions after it.
func (l *Log) Floor() uint64 { return l.floor }

// Count returns the number of revisions in the log.
func (l *Log) Count() int { return l.count }

// Packed returns the number of revisions that are packed.
func (l *Log) Packed() int { return l.count - len(l.tail) }

// Bytes returns the encoded size of the transactions in the log.
func (l *Log) Bytes() int { return l.bytes }

// TimeOf returns the time of a revision that is in the log. It unpacks nothing.
func (l *Log) TimeOf(revision uint64) time.Time { return l.stamp(revision).time() }

// Check returns an error if a revision cannot be read. now is the current revision.
func (l *Log) Check(revision, now uint64) error {
	switch {
	case revision > now:
		return &errkind.Error{
			Kind: errkind.OutOfRange, Seen: revision, Now: now,
			Msg:  fmt.Sprintf("future revision: %d was requested, the current revision is %d", revision, now),
			Hint: "wait for it, or read the current revision",
		}
	case revision < l.floor:
		return &errkind.Error{
			Kind: errkind.OutOfRange, Seen: revision, Now: l.floor,
			Msg:  fmt.Sprintf("compacted: revision %d is older than the oldest available revision, %d", revision, l.floor),
			Hint: "start again from the current revision",
		}
	}
	return nil
}
