package reconcile

import (
	"time"

	"holdfast/api"
)

// Input is what the reconciler decides on. It changes none of the objects.
type Input struct {
	Service *api.Service // nil if it was removed
	Tasks   []*api.Task
	// Namesakes are the tasks of removed services with the same name. Only a service that never allows two copies needs them.
	Namesakes  []*api.Task
	Dependency Unmet
	// Dependents are the tasks of the stopped services that depend on this one, also indirectly. Only a stopped service needs them.
	Dependents []*api.Task
	Cluster    Cluster
	Balancer   Balancer

	HistoryLimit int // tasks to keep in each slot; a negative number keeps all
	Now          time.Time
	LeaderSince  time.Time // before it, there may have been no leader to hear the engines
	// ClockDistrusted is set if Now may be wrong. Then no task is given up, and no scheduled run begins.
	ClockDistrusted bool
	// Confirmed returns until when the states of a node's tasks are known to have been true. If it is nil, that is now.
	Confirmed func(nodeID string) time.Time
}

// Cluster is an immutable view of what lies outside of the service. Its nodes have Status.Since.
type Cluster interface {
	// Node returns a node, or nil if there is none.
	Node(id string) *api.Node
	// Workers returns the nodes of all engines.
	Workers() []*api.Node
	// Matches reports whether a node may get tasks with a placement, and Evicts whether it must give up those that it has.
	Matches(n *api.Node, p *api.Placement) bool
	Evicts(n *api.Node, p *api.Placement) bool
	// MaxSlots returns the number of slots up to which a service may grow.
	MaxSlots(s *api.Service) uint64
	// Unsupported returns what a service asks for that is not implemented, or "".
	Unsupported(s *api.Service) string
	// IsVolumeDrained reports whether tasks must stop using a cluster volume.
	IsVolumeDrained(id string) bool
	// Rival returns why an assigned task must leave one of its mounts to a task of another service for now, or "".
	Rival(t *api.Task) string
	// MustYield reports whether a task that may run has to stop, because a volume that it writes to is being copied.
	MustYield(t *api.Task) bool
	// IsAwaitedAsComplete reports whether another service waits for the completion of a service.
	IsAwaitedAsComplete(s *api.Service) bool
	// CanStillRun reports whether the secrets, configs and networks of an earlier spec still exist, and no other service has its ports.
	CanStillRun(serviceID string, spec *api.TaskSpec, endpoint *api.EndpointSpec) bool
}

// Balancer knows how many tasks of all services the nodes have.
type Balancer interface {
	// Next returns the task that should move first and its target, or nil if the tasks are spread evenly.
	Next(s *api.Service, movable []*api.Task, now time.Time) (t *api.Task, to *api.Node)
	// Begin counts a task on its target from now on.
	Begin(t *api.Task, to *api.Node)
	// FitsInstead reports whether a task would fit on the node of another one, once that has ended.
	FitsInstead(s *api.Service, t, other *api.Task, now time.Time) bool
	// SuccessorFits reports whether a task with the service's present spec can run somewhere, once an old one has ended.
	SuccessorFits(s *api.Service, old *api.Task, now time.Time) bool
	// OnlyOldSpecFits reports whether that is not so, but another task with the old one's spec can.
	OnlyOldSpecFits(s *api.Service, old *api.Task, now time.Time) bool
}
