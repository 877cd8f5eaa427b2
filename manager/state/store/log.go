package store

import (
	"cmp"
	"iter"
	"maps"
	"math"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/internal/rpc/wire"
	"holdfast/manager/state"
)

// Log is a view of the change log up to one revision. It can be kept for any time and never changes, even if the log is
// compacted meanwhile. No method waits for raft. Results are shared with the log and must not be changed.
type Log struct {
	root     *root
	revision uint64
}

// Log returns a view of the log up to the last committed revision.
func (s *MemoryStore) Log() Log {
	r := s.root.Load()
	return Log{root: r, revision: r.revision}
}

// LogOf returns the change log of the root that a view reads, up to the view's revision. ok is false for a write
// transaction, since HEAD has no log.
func LogOf(tx ReadTx) (l Log, ok bool) {
	if _, writes := tx.(*Tx); writes {
		return Log{}, false
	}
	return Log{root: tx.view().root, revision: tx.Revision()}, true
}

// Committed returns the log of the committed revisions that the transaction reads.
func (tx *Tx) Committed() Log { return Log{root: tx.root, revision: tx.root.revision} }

// Whole returns the view with all revisions that were committed when it was opened. It differs from l if l belongs to a past revision.
func (l Log) Whole() Log { return Log{root: l.root, revision: l.root.revision} }

// Revision returns the last revision in the view.
func (l Log) Revision() uint64 { return l.revision }

// Floor returns the oldest revision whose state can be read. The view has the changes of the revisions after it.
func (l Log) Floor() uint64 { return l.root.log.floor }

// Check returns nil if the state at a revision can be read, and otherwise errkind.OutOfRange, as MemoryStore.At does.
func (l Log) Check(revision uint64) error { return l.root.log.check(revision, l.revision) }

// At returns a view of the state at a revision. It fails if Check does.
func (l Log) At(revision uint64) (ReadTx, error) {
	if err := l.Check(revision); err != nil {
		return nil, err
	}
	return l.root.view(revision), nil
}

// IsSmallAfter reports whether the changes after a revision take at most about a number of bytes, and need no unpacking.
func (l Log) IsSmallAfter(revision uint64, bytes int) bool {
	if revision < l.root.log.packedUpTo() {
		return false
	}
	for e := range l.entries(revision, allBlocks) {
		bytes -= e.weight()
		if bytes < 0 {
			return false
		}
	}
	return true
}

// entries yields the entries after a revision, oldest first. It skips the blocks that are not wanted.
func (l Log) entries(after uint64, wanted blockFilter) iter.Seq[*logEntry] {
	return l.root.log.forward(after, l.revision, wanted)
}

// Get returns one revision. ok is false if it is not in the view.
func (l Log) Get(revision uint64) (r Revision, ok bool) {
	e := l.root.log.entry(revision)
	if e == nil || revision > l.revision {
		return Revision{}, false
	}
	return revisionOf(e), true
}

// Between yields the revisions after one, up to and including another, oldest first. It skips those that are not in the
// view.
func (l Log) Between(after, upTo uint64) iter.Seq[Revision] {
	return func(yield func(Revision) bool) {
		for e := range l.root.log.forward(after, min(upTo, l.revision), allBlocks) {
			if !yield(revisionOf(e)) {
				return
			}
		}
	}
}

// NetChanges yields one change for each object of some kinds that changed after one revision, up to and including another. Old is the
// object before the first of these changes, and New is the object after the last. Both are nil for an object that existed only in between.
// The changes are ordered by kind and ID, and each is decoded only when it is yielded.
func (l Log) NetChanges(kinds KindSet, after, upTo uint64) iter.Seq[state.Change] {
	type net struct {
		change
		first, last *logEntry // keep the blocks unpacked, so that other readers share them
	}
	return func(yield func(state.Change) bool) {
		found := map[objectKey]*net{}
		for e := range l.root.log.forward(after, min(upTo, l.revision), changingKinds(kindMask(kinds))) {
			for _, c := range e.changes {
				if n := found[c.key()]; n != nil {
					n.now, n.last = c.now, e
				} else if kinds.Has(c.table.kind.Number) {
					found[c.key()] = &net{c, e, e}
				}
			}
		}
		byKindAndID := func(a, b objectKey) int { return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.id, b.id)) }
		for _, key := range slices.SortedFunc(maps.Keys(found), byKindAndID) {
			if !yield(found[key].decode()) {
				return
			}
		}
	}
}

// WithMessage yields the revisions after one whose request has a message, oldest first. It decodes no others.
func (l Log) WithMessage(after uint64, message string) iter.Seq[Revision] {
	return l.requested(after, func(r *state.Request) bool { return r.Message == message })
}

// ThroughDocker is like WithMessage, for the requests that came through Docker's API. Older entries show that only by their message.
func (l Log) ThroughDocker(after uint64) iter.Seq[Revision] {
	return l.requested(after, func(r *state.Request) bool {
		return r.Origin == holdfast.Origin_ORIGIN_DOCKER || r.Origin == holdfast.Origin_ORIGIN_UNKNOWN && r.Message == wire.ThroughDocker
	})
}

func (l Log) requested(after uint64, matches func(*state.Request) bool) iter.Seq[Revision] {
	return func(yield func(Revision) bool) {
		for e := range l.entries(after, allBlocks) {
			if r := e.request(); matches(&r) && !yield(revisionOf(e)) {
				return
			}
		}
	}
}

// Back yields all revisions, newest first.
func (l Log) Back() iter.Seq[Revision] {
	return func(yield func(Revision) bool) {
		for e := range l.root.log.backward(0, l.revision, allBlocks) {
			if !yield(revisionOf(e)) {
				return
			}
		}
	}
}

// Of yields the revisions that changed an object, oldest first, each with the change to the object.
func (l Log) Of(kind holdfast.Kind, id string) iter.Seq2[Revision, state.Change] {
	return func(yield func(Revision, state.Change) bool) {
		var found []uint64 // not the entries, which would keep all their blocks unpacked
		for e := range l.root.changesTo(tableOf(kind), id) {
			if e.revision <= l.revision {
				found = append(found, e.revision)
			}
		}
		for _, revision := range slices.Backward(found) {
			e := l.root.log.entry(revision)
			if c, ok := e.decodedChange(objectKey{kind, id}); ok && !yield(revisionOf(e), c) {
				return
			}
		}
	}
}

// Replaced yields the versions of a kind's objects that were changed or removed after a revision, newest first, each with the
// revision that did it.
func (l Log) Replaced(kind holdfast.Kind, after uint64) iter.Seq2[uint64, state.Object] {
	return func(yield func(uint64, state.Object) bool) {
		for e := range l.root.log.backward(after, l.revision, replacing(kind, math.MaxUint64)) {
			for _, c := range e.changes {
				if c.table.kind.Number == kind && c.old.exists() && !yield(e.revision, c.table.decode(c.old)) {
					return
				}
			}
		}
	}
}
