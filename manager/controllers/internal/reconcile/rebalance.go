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

// Movable returns which tasks of a service rebalancing may move now.
func Movable(in Input) Mobility {
	r := newReconciler(in)
	for _, s := range r.slots {
		r.settleHandover(s)
	}
	return r.mobility(r.occupied())
}

// rebalance moves one task to another node, if that is wanted and all else is calm.
func (r *reconciler) rebalance(slots []*slot) {
	asked := r.service.Rebalancing
	if !asked && !r.spec.Rebalance {
		return
	}
	r.watchesNodes = true
	found := r.mobility(slots)
	if found.Obstacle != "" {
		r.service.Rebalancing = asked && found.Temporary
		return
	}
	switch t, to := r.Balancer.Next(r.Service, found.Tasks, r.Now); {
	case t == nil && asked:
		r.service.Rebalancing = false
	case t == nil:
		r.reached(r.Now.Add(settleDelay)) // the tasks of other services count, too, and their changes do not lead here
	case asked || r.reached(store.Time(r.Cluster.Node(to.ID).Status.Since).Add(settleDelay)):
		r.Balancer.Begin(t, to)
		r.beginHandover(slots[slices.IndexFunc(slots, func(s *slot) bool { return s.Number == t.Slot })], to.ID)
	}
}

func (r *reconciler) mobility(slots []*slot) (found Mobility) {
	switch {
	case r.spec.GetReplicated() == nil:
		return Mobility{Obstacle: "only the tasks of replicated services can run elsewhere"}
	case r.spec.Sticky:
		return Mobility{Obstacle: "it is sticky"}
	case r.hasHomes():
		return Mobility{Obstacle: "its tasks stay with their local volumes"}
	case r.update().paused:
		return Mobility{Obstacle: "its update is paused"}
	case r.update().active:
		return Mobility{Obstacle: "waits until its update is completed", Temporary: true}
	case len(slots) != count(r.spec.GetReplicated().Replicas):
		return Mobility{Obstacle: "waits until it has all its tasks", Temporary: true}
	}
	for _, s := range slots {
		if why, temporary := r.unrest(s); why != "" {
			return Mobility{Obstacle: why, Temporary: temporary}
		}
		if s.current.runs() {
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
		return fmt.Sprintf("waits until task %d has moved", t.Slot), true
	case settled && t.Moves:
		return fmt.Sprintf("task %d could not move", t.Slot), false
	case settled, t.SlotState.Final, task.Ended(t.Task) && !r.mayRestart(t):
		return "", false
	case !task.Assigned(t.Task) && t.Status.Err != "":
		return fmt.Sprintf("task %d does not run: %s", t.Slot, t.Status.Err), false
	case isDown(t.node) && r.boundToNode(t):
		return fmt.Sprintf("the node of task %d is down", t.Slot), false
	}
	return fmt.Sprintf("waits until task %d runs", t.Slot), true
}
