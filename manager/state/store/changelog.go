package store

import (
	"fmt"
	"iter"
	"slices"
	"sort"
	"time"

	"holdfast/api/holdfast"
	"holdfast/errkind"
)

// changeLog holds the changes of the newest revisions. It is part of the root. Successive roots share its arrays, of
// which each sees its own part, and only Apply appends to them.
//
// The newest revisions, which are those that watchers and writers need, are in the tail. The older ones are packed into blocks. Where
// the blocks begin and end differs between members, and has no effect on any result.
type changeLog struct {
	blocks []*block    // the first one may begin at or below the floor
	tail   []*logEntry // the revisions after the blocks, up to the root's
	count  int         // of revisions above the floor
	bytes  int         // their size
	floor  uint64      // oldest revision that can be read
	weight int         // memory that the tail takes

	recent      int // number of the newest entries, whose objects may be kept decoded, too
	recentBytes int // their size
}

// Limits of the newest revisions, whose objects are kept decoded. Decoded objects take several times as much memory.
const (
	keepDecoded      = 256
	keepDecodedBytes = 1 << 20
)

// last returns the newest revision.
func (l *changeLog) last() uint64 { return l.floor + uint64(l.count) } //nolint:gosec // a count

// packedUpTo returns the revision after which the tail begins.
func (l *changeLog) packedUpTo() uint64 { return l.last() - uint64(len(l.tail)) }

// push adds an entry.
func (l *changeLog) push(e *logEntry) {
	l.tail = append(l.tail, e)
	l.count++
	l.bytes += e.size
	l.weight += e.weight()
	l.recent++
	l.recentBytes += e.size
	for l.recent > keepDecoded || l.recentBytes > keepDecodedBytes && l.recent > 1 {
		old := l.tail[len(l.tail)-l.recent]
		old.age()
		l.recent--
		l.recentBytes -= old.size
	}
}

// shift removes the oldest entry from the tail, and returns it.
func (l *changeLog) shift() *logEntry {
	e := l.tail[0]
	if len(l.tail) == l.recent {
		e.age() // a reader may keep an older root, which has the entry, for a long time
		l.recent--
		l.recentBytes -= e.size
	}
	l.tail, l.weight = l.tail[1:], l.weight-e.weight()
	return e
}

// blocksInTail is the size of the tail, in blocks.
const blocksInTail = 8

// pack moves the oldest entries of the tail into blocks, until the tail takes at most about tailBytes of memory.
func (l *changeLog) pack(tailBytes int, p *packer) {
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

// trim removes the entries up to a revision, and the oldest ones over the limits. Sizes and counts are the same on every
// member, so the floor is too.
func (l *changeLog) trim(upTo uint64, maxEntries, maxBytes int) {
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
func (l *changeLog) blocksFrom(revision uint64) []*block {
	return l.blocks[sort.Search(len(l.blocks), func(i int) bool { return l.blocks[i].last() >= revision }):]
}

// unpacked returns the entry of a revision if it is in the tail, and otherwise nil.
func (l *changeLog) unpacked(revision uint64) *logEntry {
	if before := l.packedUpTo(); before < revision && revision <= l.last() {
		return l.tail[revision-before-1]
	}
	return nil
}

// entry returns the entry of a revision, or nil if it is not in the log. It may have to unpack a block.
func (l *changeLog) entry(revision uint64) *logEntry {
	if revision <= l.floor || revision > l.packedUpTo() {
		return l.unpacked(revision)
	}
	b := l.blocksFrom(revision)[0]
	return b.unpack()[revision-b.first]
}

// stamp returns the time and the size of a revision that is in the log. It unpacks nothing.
func (l *changeLog) stamp(revision uint64) stamp {
	if e := l.unpacked(revision); e != nil {
		return e.stamp()
	}
	b := l.blocksFrom(revision)[0]
	return b.stamps[revision-b.first]
}

// lastChangeTo returns the last revision that changed an object of a kind, or a later one if that cannot be told without unpacking.
func (l *changeLog) lastChangeTo(kind holdfast.Kind) uint64 {
	for _, e := range slices.Backward(l.tail) {
		if e.changedKinds().has(kind) {
			return e.revision
		}
	}
	for _, b := range slices.Backward(l.blocks) {
		if b.kinds.has(kind) {
			return b.last()
		}
	}
	return l.floor
}

// blockFilter says what a reader looks for, so that it can skip packed entries by their summary. It may still get other entries.
type blockFilter func(*block) bool

// allBlocks is the filter that skips nothing.
func allBlocks(*block) bool { return true }

// removing is the filter for the entries that remove an object.
func removing(b *block) bool { return b.removes }

// changingKinds returns the filter for the entries that change objects of some kinds.
func changingKinds(kinds kindMask) blockFilter {
	return func(b *block) bool { return b.kinds&kinds != 0 }
}

// changingObject returns the filter for the entries that change an object.
func changingObject(key objectKey) blockFilter {
	return func(b *block) bool { return b.mayChange(key) }
}

// replacing returns the filter for the entries that change or remove an object of a kind, in a version that existed at a revision.
func replacing(kind holdfast.Kind, revision uint64) blockFilter {
	return func(b *block) bool { return b.replaced.has(kind) && b.oldest <= revision }
}

// changesOf yields the changes to a table after one revision, up to and including another, oldest first.
func (l *changeLog) changesOf(t *tree, after, upTo uint64) iter.Seq[*change] {
	return func(yield func(*change) bool) {
		for e := range l.forward(after, upTo, changingKinds(bit(t.kind.Number))) {
			for i := range e.changes {
				if c := &e.changes[i]; c.table == t && !yield(c) {
					return
				}
			}
		}
	}
}

// forward yields the entries after one revision, up to and including another, oldest first. It skips those that are not in the log,
// and those in blocks that are not wanted.
func (l *changeLog) forward(after, upTo uint64, wanted blockFilter) iter.Seq[*logEntry] {
	return func(yield func(*logEntry) bool) {
		for _, b := range l.blocksBetween(after, upTo) {
			if wanted(b) && !yieldAll(l.within(b.unpack(), after, upTo), yield) {
				return
			}
		}
		yieldAll(l.within(l.tail, after, upTo), yield)
	}
}

// backward is like forward, but yields the newest entry first.
func (l *changeLog) backward(after, upTo uint64, wanted blockFilter) iter.Seq[*logEntry] {
	return func(yield func(*logEntry) bool) {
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

func (l *changeLog) blocksBetween(after, upTo uint64) []*block {
	if after >= min(upTo, l.packedUpTo()) {
		return nil
	}
	blocks := l.blocksFrom(after + 1)
	return blocks[:sort.Search(len(blocks), func(i int) bool { return blocks[i].first > upTo })]
}

// within returns those of some successive entries that are above the floor, after one revision, and not after another.
func (l *changeLog) within(entries []*logEntry, after, upTo uint64) []*logEntry {
	if len(entries) == 0 {
		return nil
	}
	before := entries[0].revision - 1
	after, upTo = max(after, l.floor, before), min(upTo, before+uint64(len(entries)))
	if after >= upTo {
		return nil
	}
	return entries[after-before : upTo-before]
}

func yieldAll(entries []*logEntry, yield func(*logEntry) bool) bool {
	for _, e := range entries {
		if !yield(e) {
			return false
		}
	}
	return true
}

func yieldBackward(entries []*logEntry, yield func(*logEntry) bool) bool {
	for _, e := range slices.Backward(entries) {
		if !yield(e) {
			return false
		}
	}
	return true
}

// DropDecoded frees the decoded objects of the newest revisions, which the store keeps for watchers and writers. Call it when the store
// is at rest. It changes no result: whoever needs such an object afterwards decodes it again.
func (s *MemoryStore) DropDecoded() { s.root.Load().log.dropDecoded() }

// dropDecoded frees the decoded objects of the newest revisions. Any goroutine may call it.
func (l *changeLog) dropDecoded() {
	for _, e := range l.tail[len(l.tail)-l.recent:] {
		e.recent.Store(nil)
	}
}

// logAfter returns an empty log that begins after a revision.
func logAfter(floor uint64) changeLog { return changeLog{floor: floor} }

// detach gives the log arrays of its own to append to.
func (l *changeLog) detach() { l.blocks, l.tail = slices.Clip(l.blocks), slices.Clip(l.tail) }

// Floor returns the oldest revision whose state can be read. The log has the changes of the revisions after it.
func (l *changeLog) Floor() uint64 { return l.floor }

// Count returns the number of revisions in the log.
func (l *changeLog) Count() int { return l.count }

// Packed returns the number of revisions that are packed.
func (l *changeLog) Packed() int { return l.count - len(l.tail) }

// Bytes returns the encoded size of the transactions in the log.
func (l *changeLog) Bytes() int { return l.bytes }

// timeOf returns the time of a revision that is in the log. It unpacks nothing.
func (l *changeLog) timeOf(revision uint64) time.Time { return l.stamp(revision).time() }

// check returns an error if a revision cannot be read.
func (r *root) check(revision uint64) error { return r.log.check(revision, r.revision) }

// check returns an error if a revision cannot be read. now is the current revision.
func (l *changeLog) check(revision, now uint64) error {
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
