package reconcile

import (
	"time"

	"holdfast/api"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

// The rules compare times with passed, which has no side effect. At the end of a pass, setTimers finds the next time at which one of those
// comparisons changes. A timer too many only causes a pass that writes nothing.

// passed reports whether a time has come.
func (r *reconciler) passed(at time.Time) bool { return !r.Now.Before(at) }

// wakeAt asks for another pass at the first of some times that has not come yet.
func (r *reconciler) wakeAt(times ...time.Time) {
	for _, at := range times {
		if !r.passed(at) && (r.next.IsZero() || at.Before(r.next)) {
			r.next = at
		}
	}
}

// setTimers sets the timers of all tasks. Those of the service are set where its update, schedule or rebalancing is decided.
func (r *reconciler) setTimers() {
	for _, s := range r.slots {
		for _, t := range s.tasks {
			r.setNodeTimers(t)
			if t == s.current {
				r.setStartTimers(t)
				r.setRunTimers(t)
			}
		}
	}
	for _, t := range r.namesakes()[""] {
		r.setNodeTimers(t)
	}
}

// setNodeTimers sets the timers of a task that has to stop, or whose node is down or drained.
func (r *reconciler) setNodeTimers(t *instance) {
	if task.Ended(t.Task) || t.node == nil {
		return
	}
	if !task.Wanted(t.Task) && t.mayRun() {
		r.wakeAt(r.killedBy(t))
	}
	if isDrained(t.node) && t.node.Spec.Drain.GetDeadline() != nil {
		r.wakeAt(drainDeadline(t.node))
	}
	if !isDown(t.node) {
		return
	}
	since := store.Time(t.node.Status.Since)
	r.wakeAt(since.Add(OrphanDelay))
	if r.Service == nil {
		return
	}
	r.wakeAt(since.Add(r.lossDelay()))
	if r.isJob() {
		r.wakeAt(since.Add(r.jobLossDelay()))
	}
	// Any node that comes back can end a mass outage, and any that joins can take the place of a home.
	r.watchesNodes = r.watchesNodes || r.massOutage() || r.spec.Sticky
}

// setStartTimers sets the timers of a current task that does not run yet.
func (r *reconciler) setStartTimers(t *instance) {
	if t.SlotState.Final || task.Running(t.Task) {
		return
	}
	created := store.Time(t.Meta.CreatedAt)
	r.wakeAt(store.Time(t.SlotState.NextStart))
	if t.SlotState.Wait == api.SlotState_DEPENDENCY {
		r.wakeAt(created.Add(dependencyPatience))
	}
	if deadline, applies := r.startDeadline(t); applies {
		r.wakeAt(deadline)
	}
	if t.NodeID != "" && r.spec.GetReplicated() != nil { // it may be the successor of a task that is rebalanced
		r.wakeAt(created.Add(moveDeadline))
	}
}

// setRunTimers sets the timers of a current task that is monitored by an update, or has to prove itself on its node.
func (r *reconciler) setRunTimers(t *instance) {
	running := store.Time(t.RunningAt)
	if r.awaitsProofOfHome(t) {
		r.wakeAt(running.Add(r.homeProof()))
	}
	u := r.update()
	if u.config == nil || t.outdated || !u.active && !r.catchesUp {
		return
	}
	r.wakeAt(running.Add(u.firstTasksPeriod()), running.Add(u.monitor()), running.Add(u.delay()))
	r.wakeAt(store.Time(r.verdict(t).GetAt()).Add(u.delay()))
}
