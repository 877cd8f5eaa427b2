package store

import (
	"context"
	"time"

	"holdfast/manager/state/store/internal/changelog"
	"holdfast/manager/state/store/internal/pipeline"
)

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
			revision = r.Revision
		}
		if revision > r.Revision {
			return 0, r.check(revision)
		}
		if r.log.Floor() >= revision && !forgets {
			return r.log.Floor(), nil
		}
		outcome, err := s.queue.RequestCompaction(revision)
		if err != nil {
			return 0, err
		}
		s.opts.Proposer.Wake()
		s.opts.Wait(ctx, outcome.Done(), nil)
		switch err, known := outcome.Known(); {
		case !known:
			return 0, pipeline.ErrCompaction("the request ended before the compaction was applied", ctx.Err())
		case err != nil:
			return 0, err
		}
	}
}

// Retention says how much history to keep. A zero field sets no limit.
type Retention struct {
	Revisions int
	Recent    time.Duration // revisions that are younger stay, even if there are too many
	Bytes     int           // of changes
	Age       time.Duration
}

// Excess returns the revision up to which the history must be compacted to fit the limits, or 0. It tolerates an excess
// of 5%, so that a full log is not compacted after every write.
func (s *MemoryStore) Excess(keep Retention, now time.Time) uint64 {
	return changelog.Retention(keep).Excess(&s.root.Load().log, now, MaxSkew)
}

// growth wakes one waiter when the change log grows over a limit. It costs two comparisons per commit.
type growth struct {
	keep Retention
	over chan struct{} // nil if nobody waits
}

// Growth returns a channel that is closed once the change log exceeds a limit of keep by the same margin as in Excess.
// It ignores keep.Age: the caller needs a timer for that. Only one caller can wait at a time: the next call closes the
// previous channel.
func (s *MemoryStore) Growth(keep Retention) <-chan struct{} {
	s.events.mu.Lock()
	defer s.events.mu.Unlock()
	g := &s.events.growth
	g.wake()
	over := make(chan struct{})
	g.keep, g.over = keep, over
	g.check(&s.root.Load().log)
	return over
}

func (g *growth) check(log *changelog.Log) {
	if g.over != nil && changelog.Retention(g.keep).Exceeded(log) {
		g.wake()
	}
}

func (g *growth) wake() {
	if g.over != nil {
		close(g.over)
		g.over = nil
	}
}
