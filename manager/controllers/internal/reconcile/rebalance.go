package reconcile

import (
	"fmt"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

// settleDelay is how long a node must have been up before tasks move there without being asked to.
const settleDelay = time.Minute

// Balancer knows how many tasks of all services the nodes have.
type Balancer interface {
	// Next returns the task that should move first and its target, or nil if the tasks are spread evenly.
	Next(s *api.Service, movable []*api.Task, now time.Time) (t *api.Task, to *api.Node)
	// Begin counts a task on its target from now on.
	Begin(t *api.Task, to *api.Node)
	// FitsInstead reports whether a task would fit on the node of another one, once that has ended.
	FitsInstead(s *api.Service, t, other *api.Task, now time.Time) bool
}

// Mobility says which tasks of a service rebalancing may move.
type Mobility struct {
	Tasks     []*api.Task
	Obstacle  string // why none may move, or ""
	Temporary bool   // the obstacle goes away by itself
}

// Movable returns which tasks of a service may move now if somebody asks for that.
func Movable(in Input) Mobility {
	r := newReconciler(in)
	for _, s := range r.slots {
		r.settleHandover(s)
	}
	return r.mobility(r.occupied(), true)
}

// rebalance moves one task to another node, if that is wanted and all else is calm.
func (r *reconciler) rebalance(slots []*slot) {
	asked := r.service.Rebalancing
	if !asked && !r.spec.Rebalance {
		return
	}
	r.watchesNodes = true
	found := r.mobility(slots, asked)
	if found.Obstacle != "" {
		r.service.Rebalancing = asked && found.Temporary
		return
	}
	t, to := r.Balancer.Next(r.Service, found.Tasks, r.Now)
	if t == nil {
		r.service.Rebalancing = false
		if !asked { // the tasks of other services count, too, and their changes do not lead here
			r.wakeAt(r.Now.Add(settleDelay))
		}
		return
	}
	// A node that has just come up may be gone again soon.
	settled := store.Time(r.Cluster.Node(to.ID).Status.Since).Add(settleDelay)
	if !asked && !r.passed(settled) {
		r.wakeAt(settled)
		return
	}
	r.Balancer.Begin(t, to)
	r.beginHandover(slots[slices.IndexFunc(slots, func(s *slot) bool { return s.Number == t.Slot })], r.present(), to.ID)
}

// mobility returns which tasks may move. Tasks leave their volumes only if somebody has asked for that, and if another slot stays there.
func (r *reconciler) mobility(slots []*slot, asked bool) (found Mobility) {
	mayMove := func(s *slot) bool { return !r.hasHomes() || asked && r.mayBeSpread(s.current) }
	switch {
	case r.spec.GetReplicated() == nil:
		return Mobility{Obstacle: "only the tasks of replicated services can be moved"}
	case r.spec.Sticky:
		return Mobility{Obstacle: "the service is sticky"}
	case len(task.ClusterMounts(&r.spec.Task)) > 0:
		return Mobility{Obstacle: "its tasks use cluster volumes"}
	case r.hasHomes() && !slices.ContainsFunc(slots, mayMove):
		return Mobility{Obstacle: "its tasks stay with their local volumes"}
	case r.update().paused, r.update().held:
		return Mobility{Obstacle: "its update is paused"}
	case r.update().active:
		return Mobility{Obstacle: "waiting for the update to complete", Temporary: true}
	case len(slots) != count(r.spec.GetReplicated().Replicas):
		return Mobility{Obstacle: "waiting until the service has all its tasks", Temporary: true}
	}
	for _, s := range slots {
		if why, temporary := r.unrest(s); why != "" {
			return Mobility{Obstacle: why, Temporary: temporary}
		}
		if s.current.runs() && mayMove(s) {
			found.Tasks = append(found.Tasks, s.current.Task)
		}
	}
	return found
}

// unrest returns why a slot keeps all tasks of its service from moving, or "".
func (r *reconciler) unrest(s *slot) (why string, temporary bool) {
	t := s.current
	settled := r.phaseOf(s) == phaseRunning && !t.outdated && !isDrained(t.node)
	switch {
	case slices.ContainsFunc(s.tasks, func(o *instance) bool { return o != t && !task.Ended(o.Task) && !isDown(o.node) }):
		return fmt.Sprintf("waiting until task %d has moved", t.Slot), true
	case settled && t.Moves:
		return fmt.Sprintf("task %d could not move", t.Slot), false
	case settled, t.SlotState.Final, task.Ended(t.Task) && !r.mayRestart(t):
		return "", false
	case !task.Assigned(t.Task) && t.Status.Err != "":
		return fmt.Sprintf("task %d is not running: %s", t.Slot, t.Status.Err), false
	case isDown(t.node) && r.boundToNode(t):
		return fmt.Sprintf("the node of task %d is down", t.Slot), false
	}
	return fmt.Sprintf("waiting until task %d is running", t.Slot), true
}
