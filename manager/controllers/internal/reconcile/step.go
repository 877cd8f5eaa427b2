package reconcile

import (
	"cmp"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

// step is how far a slot is in a rolling update.
type step int

const (
	stepOutdated   step = iota // it waits for its turn
	stepNodeDown               // it cannot go on until a node is back
	stepUnplaced               // no node takes its task, and it is idle or has to leave its node
	stepStarting               // its first new task is on the way
	stepMonitored              // that one runs, and has not outlasted the monitor period yet
	stepWorking                // it runs, or has done its work
	stepRecovering             // it has passed, but does not run now
	stepFailing                // it has failed, and has not recovered
)

func (r *reconciler) stepOf(s *slot, verdict *api.UpdateVerdict) step {
	t := s.current
	// An unplaced task waits for its predecessor first, which may hold the room.
	unplaced := task.Unplaced(t.Task) && t.SlotState.Wait != api.SlotState_PREDECESSOR
	switch {
	case t.SlotState.Wait == api.SlotState_NODE_DOWN:
		return stepNodeDown
	case t.outdated:
		return stepOutdated
	case r.works(t, verdict):
		return stepWorking
	case verdict.GetFailedTask() != "", t.SlotState.Final:
		return stepFailing
	case verdict != nil:
		return stepRecovering
	case t.runs():
		return stepMonitored
	case unplaced && (s.serving() == nil || isDrained(s.serving().node)):
		return stepUnplaced
	}
	return stepStarting
}

// lostItsNode reports whether the node is down or drained where a slot was to run last, or must run.
func (r *reconciler) lostItsNode(s *slot) bool {
	last := r.Cluster.Node(s.current.SlotState.Home)
	if i := slices.IndexFunc(s.tasks, func(t *instance) bool { return t.NodeID != "" }); i >= 0 {
		last = s.tasks[i].node
	}
	return isDown(last) || isDrained(last)
}

// works reports whether a slot does what the new spec asks for.
func (r *reconciler) works(t *instance, verdict *api.UpdateVerdict) bool {
	if t.runs() {
		passed := verdict != nil && verdict.FailedTask == ""
		return passed || r.outlasted(t, r.update().monitor())
	}
	// A task that exits with 0 and is started again may spend most of its time between two runs.
	betweenRuns := verdict != nil && t.SlotState.Wait == api.SlotState_RESTART_DELAY && t.SlotState.Crashes == 0 && !task.Ended(t.Task)
	return task.Complete(t.Task) || betweenRuns
}

// outlasted reports whether a running task has been running for some time.
func (r *reconciler) outlasted(t *instance, d time.Duration) bool {
	return r.passed(store.Time(t.RunningAt).Add(d))
}

// verdict returns how a task's slot has done in the update that goes on, or nil if that is open. As in Swarm, only the first new task
// counts.
func (r *reconciler) verdict(t *instance) *api.UpdateVerdict {
	u, id := r.update(), r.service.UpdateStatus.GetStartedAt()
	isCanary := r.inCanaryPhase() // it can fail for as long as the update is not promoted
	switch stored := t.SlotState.Verdict; {
	case !u.active || t.outdated:
		return nil
	case stored != nil && stored.Update.Equal(id):
		return stored
	case t.runs() && !isCanary && r.outlasted(t, u.failureWindow()):
		return &api.UpdateVerdict{Update: id, At: t.RunningAt}
	case !task.Exited(t.Task) || t.endedAt().Before(u.started):
		return nil
	}
	verdict := &api.UpdateVerdict{Update: id, At: cmp.Or(t.RunningAt, store.Timestamp(t.endedAt()))}
	// Exit 0 is what a task is for that is not restarted afterwards.
	unexpected := task.Failed(t.Task) || condition(t) == api.RestartPolicy_ANY
	if unexpected && (isCanary || t.ranFor() <= u.failureWindow()) {
		verdict.FailedTask = t.ID
	}
	return verdict
}
