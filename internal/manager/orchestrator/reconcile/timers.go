package reconcile

import (
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// wakeUp is when a service needs another pass though neither it, its tasks nor their nodes have changed.
type wakeUp struct {
	clock     clock
	next      time.Time // or zero
	onAnyNode bool      // see Result.WatchesNodes
}

// at asks for a pass at the first of some times that has not come yet.
func (w *wakeUp) at(times ...time.Time) {
	for _, at := range times {
		if !w.clock.passed(at) && (w.next.IsZero() || at.Before(w.next)) {
			w.next = at
		}
	}
}

// timers is the part of stage 7 that finds when the passing of time changes a decision about a task.
//
// The rules compare times with clock.passed, which has no side effect. So each such comparison has its counterpart here. A timer too many
// only causes a pass that writes nothing. The judge, the rebalancer and the schedule return their own times.
type timers struct {
	spec           *serviceSpec
	rollout        *rollout
	outages        *outages
	serviceRemoved bool
	catchesUp      bool // outdated tasks are replaced without an update status
	clock          clock
}

func (ts timers) find(table *slotTable) wakeUp {
	w := wakeUp{clock: ts.clock}
	for _, s := range table.all {
		for _, t := range s.tasks {
			ts.addNodeTimers(&w, t)
		}
		if s.current != nil {
			ts.addStartTimers(&w, s.current)
			ts.addRunTimers(&w, s.current)
		}
	}
	for _, t := range table.namesakes[""] {
		ts.addNodeTimers(&w, t)
	}
	return w
}

// addNodeTimers adds the timers of a task that has to stop, or whose node is down or drained.
func (ts timers) addNodeTimers(w *wakeUp, t *draft) {
	if task.Ended(t.Task) || t.node == nil {
		return
	}
	if !task.Wanted(t.Task) && t.mayRun() { // see startGate.awaitCopy
		w.at(ts.clock.killedBy(t))
	}
	if isDrained(t.node) && t.node.Spec.Drain.GetDeadline() != nil { // see evictions.outlastsDrain
		w.at(drainDeadline(t.node))
	}
	if !isDown(t.node) {
		return
	}
	since := store.Time(t.node.Status.Since)
	w.at(since.Add(OrphanDelay))
	if ts.serviceRemoved { // no successor waits
		return
	}
	w.at(since.Add(ts.outages.lossDelay()))
	if ts.spec.isJob() {
		w.at(since.Add(ts.outages.jobLossDelay()), since.Add(ts.outages.shortJobLossDelay()))
	}
	// Any node that comes back can end a mass outage.
	w.onAnyNode = w.onAnyNode || ts.outages.massOutage()
}

// addStartTimers adds the timers of a current task that does not run yet.
func (ts timers) addStartTimers(w *wakeUp, t *draft) {
	if t.SlotState.Final || task.Running(t.Task) {
		return
	}
	created := store.Time(t.Meta.CreatedAt)
	w.at(store.Time(t.SlotState.NextStart)) // the end of the restart delay
	if t.SlotState.Wait == api.SlotState_DEPENDENCY {
		w.at(created.Add(dependencyPatience))
	}
	if t.hasRival {
		w.at(ts.clock.now.Add(rivalPoll))
	}
	if deadline, applies := ts.clock.startDeadline(t, ts.spec); applies {
		w.at(deadline)
	}
	if t.NodeID != "" && ts.spec.GetReplicated() != nil { // it may be the successor of a task that is rebalanced
		w.at(created.Add(moveDeadline))
	}
}

// addRunTimers adds the timers of a current task that is monitored by a rollout.
func (ts timers) addRunTimers(w *wakeUp, t *draft) {
	running, r := store.Time(t.RunningAt), ts.rollout
	if r.paused && r.startsFirst && t.runs() { // see handovers.isOnProbation
		w.at(running.Add(r.firstTasksPeriod()))
	}
	isSurveyed := r.config != nil && (r.active || ts.catchesUp)
	if (isSurveyed || r.paused) && !t.outdated && ts.clock.awaitsNews(t) {
		w.at(ts.clock.now.Add(evidencePoll))
	}
	if !isSurveyed || t.outdated {
		return
	}
	w.at(running.Add(r.firstTasksPeriod()), running.Add(r.monitor()), running.Add(r.delay()))
	// The update delay counts from the first new task of the slot, which may be an earlier one.
	w.at(store.Time(r.trialOf(t).first.GetAt()).Add(r.delay()))
}
