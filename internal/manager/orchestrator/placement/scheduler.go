package placement

import (
	"context"
	"time"

	"holdfast/api"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// runBatches is the number of batches after which the scheduler leaves the processor to others.
const runBatches = 16

// Store is the part of the store that the scheduler uses.
type Store interface {
	Root() store.ReadTx
	Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error)
}

// Scheduler gives nodes to pending tasks. The zero value is ready for use, with one store.
type Scheduler struct {
	known *summary
}

// Run places pending tasks, or writes why they wait. more is true if it must run again even if nothing changes. changes may be
// incomplete: they only tell it of failed tasks that were pruned before it could read them.
func (s *Scheduler) Run(ctx context.Context, to Store, changes []state.Change, now time.Time) (more bool, err error) {
	for range runBatches {
		v := newView(to.Root(), now)
		if err := s.follow(v); err != nil {
			return false, err
		}
		for _, c := range changes {
			if t, ok := c.Old.(*api.Task); ok && c.New == nil {
				s.known.cluster.failures.see(v, t)
			}
		}
		changes = nil
		if s.known.queue.next() == nil {
			return false, nil
		}
		if decisions := s.known.plan(v); len(decisions) > 0 {
			if stale, err := s.known.write(ctx, to, v, decisions); stale || err != nil {
				return stale, err
			}
		}
	}
	return true, nil
}

func (s *Scheduler) follow(v *view) (err error) {
	if s.known != nil {
		if ok, err := s.known.follow(v); ok || err != nil {
			return err
		}
	}
	s.known = nil // so that there are not two in memory
	s.known, err = load(v)
	return err
}
