package controllers

import (
	"context"
	"time"

	"holdfast/api/holdfast"
	"holdfast/manager/controllers/internal/placement"
	"holdfast/manager/leader"
)

// Scheduler gives nodes to tasks that wait for one. It implements leader.Task.
type Scheduler struct {
	Store     Store
	ClusterID string
	Clock     func() time.Time
}

// Name implements leader.Task.
func (*Scheduler) Name() string { return "place tasks" }

// Kinds implements leader.Task.
func (*Scheduler) Kinds() []holdfast.Kind {
	return []holdfast.Kind{
		holdfast.Kind_KIND_TASK, holdfast.Kind_KIND_NODE, holdfast.Kind_KIND_SERVICE, holdfast.Kind_KIND_NETWORK, holdfast.Kind_KIND_CLUSTER,
	}
}

// Signal implements leader.Task.
func (*Scheduler) Signal() <-chan struct{} { return nil }

// Run implements leader.Task. It looks at all waiting tasks, whatever has changed: room may have become free for any of them.
func (s *Scheduler) Run(ctx context.Context, _ leader.Changes) (time.Duration, error) {
	tx := s.Store.Root()
	if _, on := enabled(tx, s.ClusterID); !on {
		return 0, nil
	}
	if stale, err := placement.Assign(ctx, s.Store, tx, s.Clock()); !stale {
		return 0, err
	}
	return retry, nil
}
