package store

import (
	"bytes"
	"cmp"
	"fmt"
	"iter"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api/holdfast"
	"holdfast/internal/wire"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/changelog"
	"holdfast/manager/state/store/internal/records"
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
	return Log{root: r, revision: r.Revision}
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
func (tx *Tx) Committed() Log { return Log{root: tx.root, revision: tx.root.Revision} }

// Whole returns the view with all revisions that were committed when it was opened. It differs from l if l belongs to a past revision.
func (l Log) Whole() Log { return Log{root: l.root, revision: l.root.Revision} }

// Revision returns the last revision in the view.
func (l Log) Revision() uint64 { return l.revision }

// Floor returns the oldest revision whose state can be read. The view has the changes of the revisions after it.
func (l Log) Floor() uint64 { return l.root.log.Floor() }

// Check returns nil if the state at a revision can be read, and otherwise errkind.OutOfRange, as MemoryStore.At does.
func (l Log) Check(revision uint64) error { return l.root.log.Check(revision, l.revision) }

// At returns a view of the state at a revision. It fails if Check does.
func (l Log) At(revision uint64) (ReadTx, error) {
	if err := l.Check(revision); err != nil {
		return nil, err
	}
	return l.root.view(revision), nil
}

// IsSmallAfter reports whether the changes after a revision take at most about a number of bytes, and need no unpacking.
func (l Log) IsSmallAfter(revision uint64, bytes int) bool {
	if revision < l.root.log.PackedUpTo() {
		return false
	}
	for e := range l.entries(revision, changelog.Any) {
		bytes -= e.Weight()
		if bytes < 0 {
			return false
		}
	}
	return true
}

// entries yields the entries after a revision, oldest first. It skips the blocks that are not wanted.
func (l Log) entries(after uint64, wanted changelog.Filter) iter.Seq[*changelog.Entry] {
	return l.root.log.Forward(after, l.revision, wanted)
}

// Get returns one revision. ok is false if it is not in the view.
func (l Log) Get(revision uint64) (r Revision, ok bool) {
	e := l.root.log.Entry(revision)
	if e == nil || revision > l.revision {
		return Revision{}, false
	}
	return revisionOf(e), true
}

// Between yields the revisions after one, up to and including another, oldest first. It skips those that are not in the
// view.
func (l Log) Between(after, upTo uint64) iter.Seq[Revision] {
	return func(yield func(Revision) bool) {
		for e := range l.root.log.Forward(after, min(upTo, l.revision), changelog.Any) {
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
		changelog.Change
		first, last *changelog.Entry // keep the blocks unpacked, so that other readers share them
	}
	return func(yield func(state.Change) bool) {
		found := map[records.Key]*net{}
		for e := range l.root.log.Forward(after, min(upTo, l.revision), changelog.ChangingKinds(changelog.Kinds(kinds))) {
			for _, c := range e.Changes {
				if n := found[c.Key()]; n != nil {
					n.New, n.last = c.New, e
				} else if kinds.Has(c.Table.Kind.Number) {
					found[c.Key()] = &net{c, e, e}
				}
			}
		}
		byKindAndID := func(a, b records.Key) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.ID, b.ID)) }
		for _, key := range slices.SortedFunc(maps.Keys(found), byKindAndID) {
			if !yield(found[key].Decode()) {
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
		for e := range l.entries(after, changelog.Any) {
			if r := e.Request(); matches(&r) && !yield(revisionOf(e)) {
				return
			}
		}
	}
}

// Back yields all revisions, newest first.
func (l Log) Back() iter.Seq[Revision] {
	return func(yield func(Revision) bool) {
		for e := range l.root.log.Backward(0, l.revision, changelog.Any) {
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
			if e.Revision <= l.revision {
				found = append(found, e.Revision)
			}
		}
		for _, revision := range slices.Backward(found) {
			e := l.root.log.Entry(revision)
			if c, ok := e.DecodedChange(records.Key{Kind: kind, ID: id}); ok && !yield(revisionOf(e), c) {
				return
			}
		}
	}
}

// Requested yields the revisions after one, up to and including another, that changed objects of a table, oldest first. It decodes only
// those whose request is wanted.
func (l Log) Requested(t *AnyTable, after, upTo uint64, isWanted func(state.Request) bool) iter.Seq[Revision] {
	isOfTable := func(c changelog.Change) bool { return c.Table == t.objects }
	return func(yield func(Revision) bool) {
		for e := range l.root.log.Forward(after, min(upTo, l.revision), changelog.ChangingKinds(changelog.KindsOf(t.Kind()))) {
			if slices.ContainsFunc(e.Changes, isOfTable) && isWanted(e.Request()) && !yield(revisionOf(e)) {
				return
			}
		}
	}
}

// Replaced yields the versions of a kind's objects that were changed or removed after a revision, newest first, each with the
// revision that did it.
func (l Log) Replaced(kind holdfast.Kind, after uint64) iter.Seq2[uint64, state.Object] {
	return func(yield func(uint64, state.Object) bool) {
		for e := range l.root.log.Backward(after, l.revision, changelog.Replacing(kind, math.MaxUint64)) {
			for _, c := range e.Changes {
				if c.Table.Kind.Number == kind && c.Old.Exists() && !yield(e.Revision, c.Table.Decode(c.Old)) {
					return
				}
			}
		}
	}
}

// Entry is one revision of the log. It is cheaper than Revision, for readers of many revisions.
type Entry struct{ e *changelog.Entry }

// Revision returns the entry's revision.
func (e Entry) Revision() uint64 { return e.e.Revision }

// Len returns the number of the entry's changes, without decoding them.
func (e Entry) Len() int { return len(e.e.Changes) }

// Changes returns the entry's changes. They are shared with the log and must not be changed.
func (e Entry) Changes() []state.Change { return e.e.Decoded() }

// Encoded returns the new version of the object in a change, in its encoded form, or nil if the object was removed. It is
// shared with the log and must not be changed.
func (e Entry) Encoded(change int) []byte { return e.e.Changes[change].New.Data }

// At returns the time of the transaction. It is shared with the log and must not be changed.
func (e Entry) At() *types.Timestamp { return e.e.At }

// Request returns the request that made the change.
func (e Entry) Request() state.Request { return e.e.Request() }

// maxEntriesBytes is the size at which Entries stops, even if there is room in the buffer: a slow reader keeps the
// entries in memory.
const maxEntriesBytes = 1 << 20

// Entries appends the revisions after the given one to buffer, oldest first, until its capacity is used. It also
// returns the revision from which the next call continues. It fails with errkind.OutOfRange, with the floor in the
// error, if some of the revisions were compacted. A revision that does not exist yet is not an error. It does not
// block.
func (s *MemoryStore) Entries(after uint64, buffer []Entry) ([]Entry, uint64, error) {
	r := s.root.Load()
	if after >= r.Revision {
		return buffer, after, nil
	}
	if err := r.check(after); err != nil {
		return buffer, after, err
	}
	bytes := 0
	for e := range r.log.Forward(after, r.Revision, changelog.Any) {
		if len(buffer) == cap(buffer) || bytes > maxEntriesBytes {
			return buffer, after, nil
		}
		buffer = append(buffer, Entry{e})
		after = e.Revision
		bytes += e.Weight() // a removal is small, but its entry has the whole object
	}
	return buffer, after, nil
}

// Latest returns the latest time of all revisions in the log. That is the time of the last one, unless a clock was wrong.
func (l Log) Latest() time.Time {
	latest := l.root.At
	for revision := l.Floor() + 1; revision <= l.revision; revision++ {
		if at := l.root.log.TimeOf(revision); at.After(latest) {
			latest = at
		}
	}
	return latest
}

// Revision is one committed transaction from the change log. What it points to is shared and must not be changed.
type Revision struct {
	Revision uint64
	Term     uint64
	TxnID    []byte
	At       time.Time
	Request  state.Request // its ID is empty if the request had none
	Changes  []state.Change
	Hash     []byte // state hash after the transaction
}

// Changes returns the revisions after the given one, oldest first, and at most as many as most says. The result is
// empty if there are none yet. It fails with errkind.OutOfRange, with the floor in the error, if some of them were
// compacted. It does not block.
func (s *MemoryStore) Changes(after uint64, most int) ([]Revision, error) {
	r := s.root.Load()
	var out []Revision
	if after < r.Revision {
		if err := r.check(after); err != nil {
			return nil, err
		}
	}
	for at := after + 1; after < r.Revision && at <= r.Revision && len(out) < most; at++ {
		e := r.log.Entry(at)
		if e == nil {
			return nil, fmt.Errorf("change log has no revision %d", at)
		}
		out = append(out, revisionOf(e))
	}
	return out, nil
}

func revisionOf(e *changelog.Entry) Revision {
	return Revision{
		Revision: e.Revision, Term: e.Term, TxnID: []byte(e.ID()), At: e.Time(), Request: e.Request(),
		Changes: e.Decoded(), Hash: e.Hash,
	}
}

// Change returns the revision's change to an object. ok is false if the revision did not change it.
func (r Revision) Change(kind holdfast.Kind, id string) (c state.Change, ok bool) {
	for _, c := range r.Changes {
		if c.Kind == kind && c.Object().GetID() == id {
			return c, true
		}
	}
	return state.Change{}, false
}

// checkpointInterval is the number of revisions between two checkpoints.
const checkpointInterval = 64

// Checkpoint returns the newest revision that is a multiple of 64, and the state hash at that revision. The hash is nil
// if the revision is no longer in the log.
func (s *MemoryStore) Checkpoint() (revision uint64, hash []byte) {
	r := s.root.Load()
	revision = r.Revision - r.Revision%checkpointInterval
	if revision <= r.log.Floor() {
		return revision, nil
	}
	// Each message to another member has the checkpoint. After large transactions it is in a block, which would be unpacked each time.
	if last := s.checkpoint.Load(); last != nil && last.revision == revision {
		return revision, last.hash
	}
	e := r.log.Entry(revision)
	if e == nil {
		return revision, nil
	}
	s.checkpoint.Store(&checkpoint{revision, bytes.Clone(e.Hash)})
	return revision, e.Hash
}

// checkpoint is a result of Checkpoint.
type checkpoint struct {
	revision uint64
	hash     []byte
}

// ChangedSince returns the IDs of the objects that were created, changed or removed after a committed revision. In a transaction, these
// include the changes that are not committed yet. It decodes no object. ok is false if the change log does not reach back that far.
func (t *AnyTable) ChangedSince(tx ReadTx, revision uint64) (ids []string, ok bool) {
	root := tx.view().root
	log := Log{root: root, revision: min(root.Revision, tx.Revision())}
	if log.Check(revision) != nil {
		return nil, false
	}
	seen := map[string]bool{}
	add := func(id string) {
		if !seen[id] {
			seen[id], ids = true, append(ids, id)
		}
	}
	for c := range log.changesOf(t, revision) {
		add(c.Key().ID)
	}
	if head, writes := tx.(*Tx); writes {
		for id := range head.ahead.OfKind(t.Kind()) {
			add(id)
		}
	}
	return ids, true
}

// Touched yields the objects that were created, changed or removed after a revision, each both before and after its change. This includes
// the changes that are not committed yet, but leaves out the versions between them. If resourceKind is set, it decodes only resources of
// that kind. ok is false if the change log does not reach back that far.
func (t *AnyTable) Touched(tx *Tx, revision uint64, resourceKind string) (all iter.Seq[state.Object], ok bool) {
	log := tx.Committed()
	if log.Check(revision) != nil {
		return nil, false
	}
	resourceKind = strings.ToLower(resourceKind)
	return func(yield func(state.Object) bool) {
		visit := func(r records.Record) bool {
			isWanted := r.Exists() && (resourceKind == "" || t.objects.ResourceKind(r.Data) == resourceKind)
			return !isWanted || yield(t.objects.Decode(r))
		}
		for c := range log.changesOf(t, revision) {
			if !visit(c.Old) || !visit(c.New) {
				return
			}
		}
		for id, n := range tx.ahead.OfKind(t.Kind()) {
			if !visit(t.objects.Get(tx.txn, id)) || !visit(records.Record{ID: id, Data: n.Data}) {
				return
			}
		}
	}, true
}

// Touched yields the objects of a table that were created, changed or removed after a revision, each both before and after its change, and
// with the revision of that change. It decodes only those resources for whose kind, in lower case, isWanted returns true.
func (l Log) Touched(t *AnyTable, after uint64, isWanted func(resourceKind string) bool) iter.Seq2[uint64, state.Object] {
	return func(yield func(uint64, state.Object) bool) {
		for e := range l.entries(after, changelog.ChangingKinds(changelog.KindsOf(t.Kind()))) {
			for i := range e.Changes {
				c := &e.Changes[i]
				for _, r := range [...]records.Record{c.Old, c.New} {
					if c.Table == t.objects && r.Exists() && isWanted(t.objects.ResourceKind(r.Data)) && !yield(e.Revision, t.objects.Decode(r)) {
						return
					}
				}
			}
		}
	}
}

// changesOf yields the changes to a table after a revision, oldest first.
func (l Log) changesOf(t *AnyTable, after uint64) iter.Seq[*changelog.Change] {
	return l.root.log.ChangesOf(t.objects, after, l.revision)
}
