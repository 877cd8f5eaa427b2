package store

import (
	"context"
	"time"

	"holdfast/errkind"
	"holdfast/manager/state"
)

// compaction is a requested compaction that is not applied yet.
type compaction struct {
	revision uint64
	proposed bool // whether it was proposed to raft
	outcome  *state.Outcome
}

// Compact removes the history below a revision on every member, or below the current revision if it is 0. It returns
// the oldest revision that can still be read. It works only on the leader, and blocks until the compaction is applied
// here. It also forgets the versions of objects that were removed too long ago, which otherwise takes a transaction.
//
// It fails with errkind.OutOfRange for a future revision, and with errkind.NoLeader or errkind.UnknownOutcome as Update
// does. It is safe to repeat.
func (s *MemoryStore) Compact(ctx context.Context, revision uint64) (floor uint64, err error) {
	if err := s.opts.Proposer.ReadIndex(ctx); err != nil { // so that a deposed leader notices that it no longer leads
		return 0, err
	}
	for forgets := s.hasOverdueVersions(); ; forgets = false {
		r := s.root.Load()
		if revision == 0 {
			revision = r.revision
		}
		if revision > r.revision {
			return 0, r.check(revision)
		}
		if r.log.floor >= revision && !forgets {
			return r.log.floor, nil
		}
		outcome, err := s.queue.requestCompaction(revision)
		if err != nil {
			return 0, err
		}
		s.opts.Proposer.Wake()
		s.opts.Wait(ctx, outcome.Done(), nil)
		switch err, known := outcome.Known(); {
		case !known:
			return 0, errCompaction("the request ended before the compaction was applied", ctx.Err())
		case err != nil:
			return 0, err
		}
	}
}

// errCompaction returns the error of a compaction that may still be applied.
func errCompaction(why string, cause error) error {
	return &errkind.Error{
		Kind: errkind.UnknownOutcome, Msg: "the history may not be compacted yet: " + why, Err: cause,
		Hint: "try again: a compaction is safe to repeat",
	}
}

// requestCompaction registers a compaction for Next. If one is already proposed, it returns the outcome of that one.
func (q *queue) requestCompaction(revision uint64) (*state.Outcome, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.leadsLocked(q.opened) {
		return nil, errNotLeading("this manager is not the leader")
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
func (q *queue) takeCompaction() uint64 {
	if q.compact == nil || q.compact.proposed {
		return 0
	}
	q.compact.proposed = true
	return q.compact.revision
}

// endCompaction sets the outcome of the current compaction.
func (q *queue) endCompaction(err error) {
	if q.compact != nil {
		q.compact.outcome.Set(err)
		q.compact = nil
	}
}

// compacted completes the current compaction if the floor has reached its revision.
func (q *queue) compacted(floor uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.compact != nil && q.compact.revision <= floor {
		q.endCompaction(nil)
	}
}

// Retention says how much history to keep. A zero field sets no limit.
type Retention struct {
	Revisions int
	Recent    time.Duration // revisions that are younger stay, even if there are too many
	Bytes     int           // of changes
	Age       time.Duration
}

// retention says how much history to keep. A zero field sets no limit.
type retention struct {
	Revisions int
	Recent    time.Duration // revisions that are younger stay, even if there are too many
	Bytes     int           // of changes
	Age       time.Duration
}

// exceeded reports whether a log is more than 5% over the limit for its length or size.
func (r retention) exceeded(log *changeLog) bool {
	over := func(n, limit int) bool { return limit > 0 && n > limit+limit/20 }
	if over(log.bytes, r.Bytes) || !over(log.count, r.Revisions) {
		return over(log.bytes, r.Bytes)
	}
	return log.stamp(log.last()).time().Sub(log.stamp(log.floor+1).time()) >= r.Recent+r.Recent/20
}

// Excess returns the revision up to which the history must be compacted to fit the limits, or 0. It tolerates an excess
// of 5%, so that a full log is not compacted after every write.
func (s *MemoryStore) Excess(keep Retention, now time.Time) uint64 {
	return retention(keep).excess(&s.root.Load().log, now, MaxSkew)
}

// excess returns the revision up to which a log must be compacted to fit the limits, or 0. It tolerates an excess of 5%. The time of a
// revision counts as wrong if it is more than maxSkew after now.
func (r retention) excess(log *changeLog, now time.Time, maxSkew time.Duration) uint64 {
	ageOf := log.ages(now, maxSkew)
	old := func(revision uint64, age time.Duration) bool { return r.Age > 0 && ageOf(revision) > age }
	if log.count == 0 || !r.exceeded(log) && !old(log.floor+1, r.Age+r.Age/20) {
		return 0
	}
	// Find the first entry to keep: those before it are too many, too large or too old. All may be too old, or the last one too large.
	first := log.floor + 1
	for count, bytes := log.count, log.bytes; count > 0; count-- {
		few := r.Revisions == 0 || count <= r.Revisions || ageOf(first) < r.Recent
		if few && (r.Bytes == 0 || bytes <= r.Bytes) && !old(first, r.Age) {
			break
		}
		bytes -= int(log.stamp(first).size)
		first++
	}
	if first == log.floor+1 {
		return 0
	}
	return first - 1
}
