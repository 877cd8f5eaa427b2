package pipeline

import (
	"holdfast/api/holdfast"
	"holdfast/manager/state"
)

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

// SetTimeLeft queues a record for the next entry, and returns its outcome.
func (q *Queue) SetTimeLeft(term uint64, r holdfast.TimeLeft) *state.Outcome {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.addRecord(term, r)
}

// ClearTimeLeft queues the removal of a record, and returns its outcome, or nil if there is no record. isCommitted looks for the record
// in ROOT. It is called under the lock, because a record leaves the queue in the moment in which it enters ROOT.
func (q *Queue) ClearTimeLeft(term uint64, id string, isCommitted func() bool) *state.Outcome {
	q.mu.Lock()
	defer q.mu.Unlock()

	if isCommitted() || q.nextRecords.has(id) || q.proposedRecords.has(id) {
		return q.addRecord(term, holdfast.TimeLeft{ID: id})
	}
	return nil
}

// addRecord queues a record for Next, and returns its outcome. The caller holds the lock.
func (q *Queue) addRecord(term uint64, r holdfast.TimeLeft) *state.Outcome {
	if !q.leadsLocked(term) {
		failed := state.NewOutcome()
		failed.Set(ErrNotLeading("this manager is not the leader"))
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
func (q *Queue) takeRecords(term uint64) []holdfast.TimeLeft {
	if q.proposedRecords != nil || q.nextRecords == nil || q.nextRecords.term != term {
		return nil
	}
	q.proposedRecords, q.nextRecords = q.nextRecords, nil
	return q.proposedRecords.list
}

// failRecords fails all records that are not applied. Some of them may still be committed, which is harmless.
func (q *Queue) failRecords(why string) {
	endRecords(&q.proposedRecords, ErrNotLeading(why))
	endRecords(&q.nextRecords, ErrNotLeading(why))
}

// endRecords sets the outcome of some records, which may be nil, and forgets them.
func endRecords(r **timeRecords, err error) {
	if *r != nil {
		(*r).outcome.Set(err)
		*r = nil
	}
}
