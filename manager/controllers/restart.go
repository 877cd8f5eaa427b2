package controllers

import (
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/kinds"
	"holdfast/manager/state/store"
)

const (
	// maxDelay is the longest pause before a task that keeps failing is started again.
	maxDelay = 5 * time.Minute
	// healthy is how long a task must have run, after the longest pause, for its failure to count as the first one.
	healthy = time.Minute
	// patience is how long a new task waits for the old one to end.
	patience = time.Minute
)

// tend replaces the task of a place if it has ended, if its node is lost, or if the service has another spec.
func (p *plan) tend(at place, u *rollout) {
	t := at.wanted()
	for _, other := range at.tasks {
		if other != t && !p.stays(other, t) {
			p.set(other, api.TaskState_SHUTDOWN, "replaced")
		}
	}
	lost := p.isLost(t)
	switch {
	case at.slot != 0 && !p.isJob() && t.Status.State == api.TaskState_RUNNING && isDrained(p.node(t.NodeID)):
		p.leave(at)
	case p.outdated(t):
		if t.Status.State == api.TaskState_RUNNING && !lost {
			if u.room == 0 {
				return
			}
			u.room--
			if startFirst(u.config) && !t.Spec.Equal(&p.service.Spec.Task) {
				p.add(at, true)
				return
			}
		}
		p.replace(at, t, "the service was updated")
	case lost && at.slot == 0: // a global service has no other place for it
		return
	case lost && (!ended(t) || t.Status.State == api.TaskState_ORPHANED):
		if n := p.node(t.NodeID); isDown(n) && n.Spec.Availability != api.NodeSpec_DRAIN && t.Status.State == api.TaskState_RUNNING {
			p.add(at, true) // the old one may run on, and is kept if its node comes back
			return
		}
		p.replace(at, t, "its node is lost")
	case p.waitsForNode(t):
		next := t.Copy()
		next.Status.Err = "its node is down, and this service waits for it" // until the engine reports again
		p.edits = append(p.edits, edit{old: t, now: next})
	case p.isStuck(t):
		p.replace(at, t, "its node did not start it")
	case at.slot != 0 && t.NodeID != "" && t.Status.State < api.TaskState_ASSIGNED && t.Status.Err != "":
		p.replace(at, t, "its node has no room") // it was to move there, and the node that it came from is lost by now
	case ended(t) && p.mayRestart(at):
		p.replace(at, t, "it has ended")
	case t.DesiredState == api.TaskState_READY:
		p.release(at, t)
	}
}

func (p *plan) replace(at place, t *api.Task, why string) {
	p.set(t, api.TaskState_SHUTDOWN, why)
	p.add(at, false)
}

// release lets a new task run once the one before it has ended and its delay is over.
func (p *plan) release(at place, t *api.Task) {
	created := store.Time(t.Meta.CreatedAt)
	start := created
	for i, old := range at.tasks[1:] {
		n := p.node(old.NodeID)
		if old.DesiredState <= api.TaskState_RUNNING && !ended(old) { // it stays until this one runs
			continue
		}
		if !ended(old) && old.Status.State >= api.TaskState_ASSIGNED && n != nil && (!isDown(n) || p.spec.NodeLoss.GetWait()) {
			if p.spec.NodeLoss.GetWait() { // no two may ever run at once
				return
			}
			// It is looked at again when it has ended. It may have been asked to end only when this one was prepared.
			start = latest(created, store.Time(old.Meta.UpdatedAt)).Add(patience)
			break
		}
		if i == 0 && failed(old) && n != nil && !isDown(n) && !isDrained(n) && old.Spec.Equal(&t.Spec) {
			start = created.Add(p.delay(at.tasks[1:]))
		}
	}
	if p.now.Before(start) {
		p.lookAgain(start)
		return
	}
	if !p.hold(t) && !p.waitsToLeave(at, t) {
		p.start(t)
	}
}

func failed(t *api.Task) bool {
	return t.Status.State == api.TaskState_FAILED || t.Status.State == api.TaskState_REJECTED || t.Status.State == api.TaskState_COMPLETE
}

// delay returns the pause before the next start. It doubles while tasks keep ending soon. tasks are the earlier ones, the newest first.
func (p *plan) delay(tasks []*api.Task) time.Duration {
	d, err := types.DurationFromProto(p.spec.Task.Restart.Delay)
	if err != nil || d <= 0 {
		return 0
	}
	first := d
	for i, t := range tasks {
		if !failed(t) || store.Time(t.Meta.UpdatedAt).Sub(store.Time(t.Meta.CreatedAt)) > maxDelay+healthy {
			break
		}
		if i > 0 {
			d = min(2*d, maxDelay)
		}
	}
	return max(d, first)
}

// mayRestart reports whether the restart policy allows another task in a place whose task has ended.
func (p *plan) mayRestart(at place) bool {
	r, t := p.spec.Task.Restart, at.wanted()
	switch {
	case t.Status.State == api.TaskState_ORPHANED: // that was its node's fault
		return true
	case t.Status.State == api.TaskState_COMPLETE && p.isJob():
		return false
	case r.Condition == api.RestartPolicy_NONE:
		return false
	case r.Condition == api.RestartPolicy_ON_FAILURE && t.Status.State == api.TaskState_COMPLETE:
		return false
	case r.MaxAttempts == 0:
		return true
	}
	window, err := types.DurationFromProto(r.Window)
	tries := uint64(0)
	for _, old := range at.tasks[1:] {
		if err == nil && window > 0 && p.now.Sub(store.Time(old.Meta.UpdatedAt)) > window {
			break
		}
		if old.Spec.Equal(&t.Spec) && old.JobIteration.Equal(t.JobIteration) && old.Status.State != api.TaskState_ORPHANED {
			tries++
		}
	}
	return tries < r.MaxAttempts
}

// outdated reports whether a task must be replaced, since the service has another spec now, or since its node no longer fits.
func (p *plan) outdated(t *api.Task) bool {
	if p.isJob() { // another spec begins another run
		return false
	}
	if !kinds.SameWork(&t.Spec, &p.service.Spec.Task) {
		return true
	}
	if t.Status.State < api.TaskState_ASSIGNED { // it gets its endpoint with its node
		return !t.Spec.Placement.Equal(p.service.Spec.Task.Placement)
	}
	if !t.Endpoint.GetSpec().Equal(p.service.Spec.Endpoint) {
		return true
	}
	n := p.node(t.NodeID)
	if n == nil || ended(t) {
		return false
	}
	return canStay(n) && p.managers.Evicts(n, p.service.Spec.Task.Placement)
}

// forget removes the oldest ended tasks of a place, so that only the last ones are kept. The restart policy may need more of them,
// and one shows that the service has started before.
func (p *plan) forget(at place) {
	if p.keep < 0 {
		return
	}
	keep := max(p.keep, int(p.service.Spec.Task.Restart.GetMaxAttempts()), min(1, len(p.service.Spec.DependsOn))) //nolint:gosec // a small number
	for _, t := range at.tasks {
		if t.DesiredState <= api.TaskState_RUNNING || !ended(t) && p.node(t.NodeID) != nil {
			continue
		}
		if keep--; keep < 0 {
			p.edits = append(p.edits, edit{old: t})
		}
	}
}
