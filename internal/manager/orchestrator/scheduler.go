package orchestrator

import (
	"context"
	"time"

	"holdfast/api/holdfast"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/orchestrator/placement"
	"holdfast/manager/state"
)

// Scheduler gives nodes to tasks that wait for one. It implements leader.Task.
type Scheduler struct {
	Store     Store
	ClusterID string
	Clock     func() time.Time

	placement placement.Scheduler
}

// Name implements leader.Task.
func (*Scheduler) Name() string { return "place tasks" }

// Kinds implements leader.Task.
func (*Scheduler) Kinds() []holdfast.Kind {
	return []holdfast.Kind{
		holdfast.Kind_KIND_TASK, holdfast.Kind_KIND_NODE, holdfast.Kind_KIND_SERVICE, holdfast.Kind_KIND_NETWORK, holdfast.Kind_KIND_CLUSTER,
		holdfast.Kind_KIND_VOLUME, holdfast.Kind_KIND_LOCAL_VOLUME,
	}
}

// Signal implements leader.Task.
func (*Scheduler) Signal() <-chan struct{} { return nil }

// Run implements leader.Task.
func (s *Scheduler) Run(ctx context.Context, c leader.Changes) (time.Duration, error) {
	if _, on := enabled(s.Store.Root(), s.ClusterID); !on {
		s.placement = placement.Scheduler{}
		return 0, nil
	}
	ctx = state.WithRequest(ctx, state.Request{Caller: leader.Caller})
	if more, err := s.placement.Run(ctx, s.Store, c.Objects, s.Clock()); !more {
		return 0, err
	}
	return retry, nil
}
