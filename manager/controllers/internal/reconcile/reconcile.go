// Package reconcile compares the tasks of one service with its spec, and returns the changes that bring them closer to it.
//
//	result := reconcile.Service(reconcile.Input{Service: s, Tasks: tasks, Cluster: c, Now: now})
//
// It does no I/O and keeps nothing between calls: all state is in the objects. Once a result is written, the same input gives an empty
// one until Result.Next. docs/orchestration.md describes the states and the rules.
package reconcile

import (
	"sync"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/kinds"
	"holdfast/manager/rules"
	"holdfast/manager/state/store"
)

// Input is what the reconciler decides on. It changes none of the objects.
type Input struct {
	Service *api.Service // nil if it was removed
	Tasks   []*api.Task
	// Namesakes are the tasks of removed services with the same name. Only a service that never allows two copies needs them.
	Namesakes []*api.Task
	// Remembered has the states of tasks, by their IDs, that format 1 could not store. The result stores them.
	Remembered map[string]*api.SlotState
	Dependency Unmet
	Cluster    Cluster
	Balancer   Balancer

	HistoryLimit int    // tasks to keep in each slot; a negative number keeps all
	Format       uint32 // of the cluster
	Now          time.Time
	LeaderSince  time.Time // before it, there may have been no leader to hear the engines
	// LegacyDefaults is set if the service has the defaults of release 0.3.0: see kinds.HasLegacyDefaults.
	LegacyDefaults bool
	// ClockDistrusted is set if Now may be wrong. Then no task is given up, and no scheduled run begins.
	ClockDistrusted bool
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
	// CanStillRun reports whether the secrets, configs and networks of an earlier spec still exist, and no other service has its ports.
	CanStillRun(serviceID string, spec *api.TaskSpec, endpoint *api.EndpointSpec) bool
}

// reconciler is one pass over a service. It works on copies, which result compares with the input.
type reconciler struct {
	Input
	service api.Service     // as it is to be
	spec    api.ServiceSpec // with defaults
	slots   []*slot

	// These are computed when they are first needed.
	massOutage, hasStarted func() bool
	keepers                func() map[string]uint64
	rolledOut              func() *template
	unsupported            func() string
	namesakes              func() map[string][]*instance
	otherMode              func() []*instance

	stoppedFirst api.UpdateProgress_StoppedFirst
	catchesUp    bool // tasks are replaced without an update status: see continueUpdate
	next         time.Time
	watchesNodes bool
}

// Service reconciles one service.
func Service(in Input) Result {
	r := newReconciler(in)
	switch {
	case in.Service == nil:
		for _, s := range r.slots {
			r.removeAll(s)
		}
	case r.isJob():
		r.runJob()
	default:
		if transition := r.runService(); transition != nil {
			return *transition
		}
	}
	for _, s := range r.slots {
		r.prune(s)
	}
	r.setTimers()
	return r.result()
}

func newReconciler(in Input) *reconciler {
	r := &reconciler{Input: in}
	if in.Service != nil {
		r.service, r.spec = *in.Service, rules.WithDefaults(in.Service).Spec
		if in.LegacyDefaults {
			r.spec = kinds.WithLegacyDefaults(r.spec)
		}
	}
	r.massOutage, r.hasStarted = sync.OnceValue(r.findMassOutage), sync.OnceValue(r.findStarted)
	r.unsupported = sync.OnceValue(func() string { return in.Cluster.Unsupported(in.Service) })
	r.namesakes = sync.OnceValue(r.findNamesakes)
	r.keepers, r.rolledOut = sync.OnceValue(r.findKeepers), sync.OnceValue(r.findRolledOut)
	r.otherMode = sync.OnceValue(r.findOtherMode)
	r.stoppedFirst = in.Service.GetUpdateStatus().GetProgress().GetStoppedFirst()
	r.loadSlots()
	return r
}

// runService reconciles a replicated or global service. If its rolling update begins or fails, it returns that transition, which is written
// alone: what happens to the tasks depends on it.
func (r *reconciler) runService() (transition *Result) {
	for _, s := range r.slots {
		r.settleHandover(s)
	}
	slots := r.scale()
	if begun := r.beginUpdate(slots); begun != nil {
		return begun
	}
	// First each slot makes the transitions that it can make alone.
	for _, s := range slots {
		r.settleHome(s)
		r.retryFailed(s)
		r.advance(s)
	}
	// Then those that take a working task away, which are paced over all slots. A drain is the most urgent.
	r.drain(slots)
	if failed := r.continueUpdate(slots); failed != nil {
		return failed
	}
	r.rebalance(slots)
	return nil
}

func (r *reconciler) isJob() bool { return kinds.IsJob(&r.spec) }

func (r *reconciler) isGlobal() bool {
	return r.spec.GetGlobal() != nil || r.spec.GetGlobalJob() != nil
}

// exclusive reports whether the service has replace-after never: a slot never has two copies, whatever that costs.
func (r *reconciler) exclusive() bool { return r.spec.NodeLoss.GetWait() }

// oldFormat reports whether the next leader may be one that knows nothing of SlotState.
func (r *reconciler) oldFormat() bool { return r.Format < store.FormatSlots }

// storesFormat3 reports whether the fields of format 3 may be written. The rules that need them are off until then.
func (r *reconciler) storesFormat3() bool { return r.Format >= store.FormatCanaries }

func latest(first time.Time, others ...time.Time) time.Time {
	for _, t := range others {
		if t.After(first) {
			first = t
		}
	}
	return first
}

// duration returns 0 for nil. The rules refuse other values that are not valid.
func duration(d *types.Duration) time.Duration {
	return time.Duration(d.GetSeconds())*time.Second + time.Duration(d.GetNanos())
}
