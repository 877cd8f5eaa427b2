package store

import (
	"context"
	"iter"
	"time"

	"github.com/tidwall/btree"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/manager/state"
)

// timesLeft has the records of how much of a resource's time to live remains, by the resource's ID. They are part of the root, but of no
// revision. The zero value is empty.
type timesLeft struct {
	byID *btree.Map[string, timeLeft]
}

type timeLeft struct {
	spec uint64
	left time.Duration
}

func (t timesLeft) get(id string) (timeLeft, bool) {
	if t.byID == nil {
		return timeLeft{}, false
	}
	return t.byID.Get(id)
}

// all yields the records in the order of their IDs.
func (t timesLeft) all() iter.Seq[*holdfast.TimeLeft] {
	return func(yield func(*holdfast.TimeLeft) bool) {
		if t.byID != nil {
			t.byID.Scan(func(id string, r timeLeft) bool {
				return yield(&holdfast.TimeLeft{ID: id, SpecVersion: r.spec, Nanoseconds: int64(r.left)})
			})
		}
	}
}

// clone returns a copy that may be changed.
func (t timesLeft) clone() timesLeft {
	if t.byID == nil {
		return timesLeft{&btree.Map[string, timeLeft]{}}
	}
	return timesLeft{t.byID.Copy()}
}

func (t timesLeft) set(r holdfast.TimeLeft) {
	if r.Nanoseconds <= 0 {
		t.byID.Delete(r.ID)
		return
	}
	t.byID.Set(r.ID, timeLeft{spec: r.SpecVersion, left: time.Duration(r.Nanoseconds)})
}

// after returns the records after a log entry, which has made some revisions and may have records of its own. resource returns a
// resource as it is after the entry.
func (t timesLeft) after(done []*logEntry, own []holdfast.TimeLeft, resource func(id string) record) timesLeft {
	var removed []string
	for _, e := range done {
		for i := range e.changes {
			if c := &e.changes[i]; c.table.hasResources() && !c.now.exists() {
				if t.has(c.old.id) {
					removed = append(removed, c.old.id)
				}
			}
		}
	}
	if len(removed)+len(own) == 0 {
		return t
	}
	next := t.clone()
	for _, id := range removed {
		next.byID.Delete(id)
	}
	for _, r := range own {
		// A record can overtake the transaction that it belongs to, and another leader may use that revision for another spec.
		if spec, _ := specAt(resource(r.ID).data); spec == r.SpecVersion || r.Nanoseconds == 0 {
			next.set(r)
		}
	}
	return next
}

// TimeLeft returns how much of a resource's time to live remained when a leader last recorded that. spec is the revision of the resource's
// spec. ok is false if there is no record for that spec.
func TimeLeft(tx ReadTx, id string, spec uint64) (left time.Duration, ok bool) {
	return tx.view().root.timesLeft.of(id, spec)
}

// of returns the time left for a resource whose spec is of a revision. ok is false if there is no record for that spec.
func (t timesLeft) of(id string, spec uint64) (left time.Duration, ok bool) {
	r, ok := t.get(id)
	return r.left, ok && r.spec == spec
}

// has reports whether a resource has a record.
func (t timesLeft) has(id string) bool {
	_, ok := t.get(id)
	return ok
}

// fill adds a record to a set that nobody reads yet.
func (t *timesLeft) fill(r holdfast.TimeLeft) {
	if t.byID == nil {
		*t = t.clone()
	}
	t.set(r)
}

// SetTimeLeft records how much of a resource's time to live remains. It does nothing before FormatTimeLeft.
//
// The record creates no revision, and is replicated even if the transaction fails. If the transaction changes nothing, Update returns only
// after the record is committed.
func (tx *Tx) SetTimeLeft(r *api.Resource, left time.Duration) {
	if tx.root.format < FormatTimeLeft {
		return
	}
	record := holdfast.TimeLeft{ID: r.ID, SpecVersion: r.Meta.SpecVersion.Index, Nanoseconds: int64(left)}
	tx.recorded = tx.store.queue.setTimeLeft(tx.term, record)
}

// ClearTimeLeft is like SetTimeLeft, but removes the record. It writes nothing if there is no record.
func (tx *Tx) ClearTimeLeft(id string) {
	isCommitted := func() bool { return tx.store.root.Load().timesLeft.has(id) }
	if outcome := tx.store.queue.clearTimeLeft(tx.term, id, isCommitted); outcome != nil {
		tx.recorded = outcome
	}
}

// setTimeLeft queues a record for the next entry, and returns its outcome.
func (q *queue) setTimeLeft(term uint64, r holdfast.TimeLeft) *state.Outcome {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.addRecord(term, r)
}

// clearTimeLeft queues the removal of a record, and returns its outcome, or nil if there is no record. isCommitted looks for the record
// in ROOT. It is called under the lock, because a record leaves the queue in the moment in which it enters ROOT.
func (q *queue) clearTimeLeft(term uint64, id string, isCommitted func() bool) *state.Outcome {
	q.mu.Lock()
	defer q.mu.Unlock()

	if isCommitted() || q.nextRecords.has(id) || q.proposedRecords.has(id) {
		return q.addRecord(term, holdfast.TimeLeft{ID: id})
	}
	return nil
}

// timeRecords are the times left that go into one log entry.
type timeRecords struct {
	term     uint64
	list     []holdfast.TimeLeft
	position map[string]int // in list, by ID
	outcome  *state.Outcome
	isLast   bool // they are in the last proposal
}

func (r *timeRecords) has(id string) bool {
	if r == nil {
		return false
	}
	_, ok := r.position[id]
	return ok
}

// addRecord queues a record for Next, and returns its outcome. The caller holds the lock.
func (q *queue) addRecord(term uint64, r holdfast.TimeLeft) *state.Outcome {
	if !q.leadsLocked(term) {
		failed := state.NewOutcome()
		failed.Set(errNotLeading("this manager is not the leader"))
		return failed
	}
	if q.nextRecords == nil {
		q.nextRecords = &timeRecords{term: term, position: map[string]int{}, outcome: state.NewOutcome()}
	}
	next := q.nextRecords
	if i, ok := next.position[r.ID]; ok {
		next.list[i] = r
	} else {
		next.position[r.ID], next.list = len(next.list), append(next.list, r)
	}
	return next.outcome
}

// takeRecords returns the records to propose. Only one entry with records is under way at a time, so that the leader knows which records
// an applied entry has.
func (q *queue) takeRecords(term uint64) []holdfast.TimeLeft {
	if q.proposedRecords != nil || q.nextRecords == nil || q.nextRecords.term != term {
		return nil
	}
	q.proposedRecords, q.nextRecords = q.nextRecords, nil
	return q.proposedRecords.list
}

// endRecords sets the outcome of some records, which may be nil, and forgets them.
func endRecords(r **timeRecords, err error) {
	if *r != nil {
		(*r).outcome.Set(err)
		*r = nil
	}
}

// failRecords fails all records that are not applied. Some of them may still be committed, which is harmless.
func (q *queue) failRecords(why string) {
	endRecords(&q.proposedRecords, errNotLeading(why))
	endRecords(&q.nextRecords, errNotLeading(why))
}

// awaitRecords blocks until records are committed, or ctx ends.
func (s *MemoryStore) awaitRecords(ctx context.Context, outcome *state.Outcome) error {
	s.wait(ctx, outcome.Done(), nil)
	err, known := outcome.Known()
	if !known {
		return nothingDone(ctx)
	}
	return err
}
