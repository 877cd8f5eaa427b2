package store

import (
	"bytes"
	"fmt"
	"iter"
	"strings"
	"time"

	"holdfast/api/holdfast"
	"holdfast/manager/state"
)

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
	if after < r.revision {
		if err := r.check(after); err != nil {
			return nil, err
		}
	}
	for at := after + 1; after < r.revision && at <= r.revision && len(out) < most; at++ {
		e := r.log.entry(at)
		if e == nil {
			return nil, fmt.Errorf("change log has no revision %d", at)
		}
		out = append(out, revisionOf(e))
	}
	return out, nil
}

func revisionOf(e *logEntry) Revision {
	return Revision{
		Revision: e.revision, Term: e.term, TxnID: []byte(e.id()), At: e.time(), Request: e.request(),
		Changes: e.decoded(), Hash: e.hash,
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
	revision = r.revision - r.revision%checkpointInterval
	if revision <= r.log.floor {
		return revision, nil
	}
	// Each message to another member has the checkpoint. After large transactions it is in a block, which would be unpacked each time.
	if last := s.checkpoint.Load(); last != nil && last.revision == revision {
		return revision, last.hash
	}
	e := r.log.entry(revision)
	if e == nil {
		return revision, nil
	}
	s.checkpoint.Store(&checkpoint{revision, bytes.Clone(e.hash)})
	return revision, e.hash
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
	log := Log{root: root, revision: min(root.revision, tx.Revision())}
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
		add(c.key().id)
	}
	if head, writes := tx.(*Tx); writes {
		for id := range head.ahead.ofKind(t.Kind()) {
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
		visit := func(r record) bool {
			isWanted := r.exists() && (resourceKind == "" || t.objects.resourceKind(r.data) == resourceKind)
			return !isWanted || yield(t.objects.decode(r))
		}
		for c := range log.changesOf(t, revision) {
			if !visit(c.old) || !visit(c.now) {
				return
			}
		}
		for id, n := range tx.ahead.ofKind(t.Kind()) {
			if !visit(t.objects.get(tx.txn, id)) || !visit(record{id: id, data: n.data}) {
				return
			}
		}
	}, true
}

// Touched yields the objects of a table that were created, changed or removed after a revision, each both before and after its change, and
// with the revision of that change. It decodes only those resources for whose kind, in lower case, isWanted returns true.
func (l Log) Touched(t *AnyTable, after uint64, isWanted func(resourceKind string) bool) iter.Seq2[uint64, state.Object] {
	return func(yield func(uint64, state.Object) bool) {
		for e := range l.entries(after, changingKinds(bit(t.Kind()))) {
			for i := range e.changes {
				c := &e.changes[i]
				for _, r := range [...]record{c.old, c.now} {
					if c.table == t.objects && r.exists() && isWanted(t.objects.resourceKind(r.data)) && !yield(e.revision, t.objects.decode(r)) {
						return
					}
				}
			}
		}
	}
}

// changesOf yields the changes to a table after a revision, oldest first.
func (l Log) changesOf(t *AnyTable, after uint64) iter.Seq[*change] {
	return l.root.log.changesOf(t.objects, after, l.revision)
}
