package controllers

import (
	"fmt"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/manager/state/store"
)

// settled is how long a node must have been as it is before tasks move there without being asked to.
const settled = time.Minute

// rebalance moves the next task of the service to another node, if it may now.
func (p *plan) rebalance(places []place) {
	asked := p.service.Rebalancing
	if !asked && !p.service.Spec.Rebalance || p.service.Spec.GetReplicated() == nil {
		return
	}
	tasks, why, later := p.movable(places)
	if later || why != "" && !asked {
		return
	}
	var next *api.Task
	var to *api.Node
	if why == "" {
		next, to = p.balance.Next(p.service, tasks, p.now)
	}
	switch {
	case next != nil && !asked && p.now.Before(store.Time(to.Meta.UpdatedAt).Add(settled)):
		p.lookAgain(store.Time(to.Meta.UpdatedAt).Add(settled))
	case next != nil:
		p.balance.Begin(next, to)
		i := slices.IndexFunc(places, func(at place) bool { return at.slot == next.Slot })
		p.move(places[i], next, to)
	case asked:
		p.edits = append(p.edits, edit{service: func(tx *store.Tx) error {
			s := p.service.Copy()
			s.Rebalancing = false
			_, err := store.Services.Update(tx, s)
			return err
		}})
	default:
		p.lookAgain(p.now.Add(settled)) // the tasks of other services count, too
	}
}

// move begins the successor of a task on another node. It runs beside the old one for a moment, unless the service never allows two.
func (p *plan) move(at place, t *api.Task, to *api.Node) {
	at.node = to.ID
	p.add(at, !p.spec.NodeLoss.GetWait())
	moves := t.Copy()
	moves.Moves = true
	p.edits = append(p.edits, edit{old: t, now: moves})
}

// movable returns the tasks of a replicated service that may move, or why none may now. later is true if that will change by itself.
func (p *plan) movable(places []place) (tasks []*api.Task, why string, later bool) {
	if isPaused(p.service.UpdateStatus) {
		return nil, "its update is paused", false
	}
	if goesOn, _ := active(p.service.UpdateStatus); goesOn {
		return nil, "waits until its update is completed", true
	}
	if uint64(len(places)) != p.service.Spec.GetReplicated().Replicas {
		return nil, "waits until it has all its tasks", true
	}
	for _, at := range places {
		t := at.wanted()
		runs := t.Status.State == api.TaskState_RUNNING && !p.outdated(t) && canStay(p.node(t.NodeID))
		switch {
		case slices.ContainsFunc(at.tasks, func(o *api.Task) bool {
			return o != t && !ended(o) && !isDown(p.node(o.NodeID))
		}):
			return nil, fmt.Sprintf("waits until task %d has moved", t.Slot), true
		case t.Moves && runs:
			return nil, fmt.Sprintf("task %d could not move", t.Slot), false
		case runs:
			tasks = append(tasks, t)
		case t.Status.State < api.TaskState_ASSIGNED && t.Status.Err != "":
			return nil, fmt.Sprintf("task %d does not run: %s", t.Slot, t.Status.Err), false
		case isDown(p.node(t.NodeID)) && p.spec.NodeLoss.GetWait():
			return nil, fmt.Sprintf("the node of task %d is down", t.Slot), false
		case !ended(t) || p.mayRestart(at):
			return nil, fmt.Sprintf("waits until task %d runs", t.Slot), true
		}
	}
	return tasks, "", false
}
