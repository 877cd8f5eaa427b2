package reconcile

import (
	"fmt"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// settleDelay is how long a node must have been up before tasks move there without being asked to.
const settleDelay = time.Minute

// Mobility says which tasks of a service rebalancing may move.
type Mobility struct {
	Tasks     []*api.Task
	Obstacle  string // why none may move, or ""
	Temporary bool   // the obstacle goes away by itself
}

// move is the next step of rebalancing.
type move struct {
	slot *slot // nil if no task moves now
	to   *api.Node

	stillAsked bool      // the value for Service.Rebalancing: a user's request is not fulfilled yet, and can be
	retryAt    time.Time // or zero
}

// rebalancer is the last part of stage 6. It moves one task at a time, and only while nothing else happens to the service.
type rebalancer struct {
	service   *api.Service
	spec      *serviceSpec
	rollout   *rollout
	homes     *homes
	outages   *outages
	evictions *evictions
	balancer  Balancer
	clock     clock
	nodes     nodes
}

// next returns the task that moves now. asked is set if a user has asked for rebalancing, and is not if only the spec does.
func (r rebalancer) next(slots []*slot, asked bool) move {
	found := r.mobility(slots)
	if found.Obstacle != "" {
		return move{stillAsked: asked && found.Temporary}
	}
	t, to := r.balancer.Next(r.service, found.Tasks, r.clock.now)
	switch {
	case t == nil && asked: // the request is fulfilled
		return move{}
	case t == nil: // the tasks of other services count, too, and their changes do not cause a pass
		return move{retryAt: r.clock.now.Add(settleDelay)}
	}
	// A node that has just come up may be gone again soon.
	settled := store.Time(r.nodes.Node(to.ID).Status.Since).Add(settleDelay)
	if !asked && !r.clock.passed(settled) {
		return move{retryAt: settled}
	}
	i := slices.IndexFunc(slots, func(s *slot) bool { return s.Number == t.Slot })
	return move{slot: slots[i], to: to, stillAsked: asked}
}

// mobility returns which tasks may move.
func (r rebalancer) mobility(slots []*slot) (found Mobility) {
	switch {
	case r.spec.GetReplicated() == nil:
		return Mobility{Obstacle: "only the tasks of replicated services can be moved"}
	case r.spec.Sticky:
		return Mobility{Obstacle: "the service is sticky"}
	case len(task.ClusterMounts(&r.spec.Task)) > 0:
		return Mobility{Obstacle: "its tasks use cluster volumes"}
	case r.homes.enabled:
		return Mobility{Obstacle: "its tasks stay with their local volumes"}
	case r.rollout.paused, r.rollout.held:
		return Mobility{Obstacle: "its update is paused"}
	case r.rollout.active:
		return Mobility{Obstacle: "waiting for the update to complete", Temporary: true}
	case len(slots) != count(r.spec.GetReplicated().Replicas):
		return Mobility{Obstacle: "waiting until the service has all its tasks", Temporary: true}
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
func (r rebalancer) unrest(s *slot) (why string, temporary bool) {
	t := s.current
	hasSecondTask := slices.ContainsFunc(s.tasks, func(o *draft) bool { return o != t && !task.Ended(o.Task) && !isDown(o.node) })
	calm := s.phase(r.evictions) == phaseRunning && !t.outdated && !isDrained(t.node)
	endedForGood := t.SlotState.Final || task.Ended(t.Task) && !r.spec.mayRestart(t)
	switch {
	case hasSecondTask:
		return fmt.Sprintf("waiting until task %d has moved", t.Slot), true
	case calm && t.Moves: // it was to move, and was reinstated
		return fmt.Sprintf("task %d could not move", t.Slot), false
	case calm, endedForGood:
		return "", false
	case !task.Assigned(t.Task) && t.Status.Err != "":
		return fmt.Sprintf("task %d is not running: %s", t.Slot, t.Status.Err), false
	case isDown(t.node) && r.outages.boundToNode(t):
		return fmt.Sprintf("the node of task %d is down", t.Slot), false
	}
	return fmt.Sprintf("waiting until task %d is running", t.Slot), true
}
