package pipeline

import (
	"holdfast/errkind"
	"holdfast/manager/state"
)

// compaction is a requested compaction that is not applied yet.
type compaction struct {
	revision uint64
	proposed bool // whether it was proposed to raft
	outcome  *state.Outcome
}

// ErrCompaction returns the error of a compaction that may still be applied.
func ErrCompaction(why string, cause error) error {
	return &errkind.Error{
		Kind: errkind.UnknownOutcome, Msg: "the history may not be compacted yet: " + why, Err: cause,
		Hint: "try again: a compaction is safe to repeat",
	}
}

// RequestCompaction registers a compaction for Next. If one is already proposed, it returns the outcome of that one.
func (q *Queue) RequestCompaction(revision uint64) (*state.Outcome, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.leadsLocked(q.opened) {
		return nil, ErrNotLeading("this manager is not the leader")
	}
	if q.compact == nil {
		q.compact = &compaction{outcome: state.NewOutcome()}
	}
	if !q.compact.proposed {
		q.compact.revision = max(q.compact.revision, revision)
	}
	return q.compact.outcome, nil
}

// takeCompaction returns the revision of a compaction that is to be proposed, or 0, and marks it as proposed.
func (q *Queue) takeCompaction() uint64 {
	if q.compact == nil || q.compact.proposed {
		return 0
	}
	q.compact.proposed = true
	return q.compact.revision
}

// endCompaction sets the outcome of the current compaction.
func (q *Queue) endCompaction(err error) {
	if q.compact != nil {
		q.compact.outcome.Set(err)
		q.compact = nil
	}
}

// Compacted completes the current compaction if the floor has reached its revision.
func (q *Queue) Compacted(floor uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.compact != nil && q.compact.revision <= floor {
		q.endCompaction(nil)
	}
}
