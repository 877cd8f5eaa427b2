package reconcile

import (
	"cmp"

	"holdfast/api"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

// step is how far a slot is in a rolling update.
type step int

const (
	stepOutdated   step = iota // it waits for its turn
	stepNodeDown               // it cannot go on until a node is back
	stepUnplaced               // it is idle, and no node takes its task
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
	case unplaced && s.serving() == nil:
		return stepUnplaced
	}
	return stepStarting
}

// lostItsNode reports whether the node is down where a slot was to run last, or must run.
func (r *reconciler) lostItsNode(s *slot) bool {
	for _, t := range s.tasks {
		if t.NodeID != "" {
			return isDown(t.node)
		}
	}
	return isDown(r.Cluster.Node(s.current.SlotState.Home))
}

// works reports whether a slot does what the new spec asks for.
func (r *reconciler) works(t *instance, verdict *api.UpdateVerdict) bool {
	if t.runs() {
		passed := verdict != nil && verdict.FailedTask == ""
		return passed || r.outlastedMonitor(t)
	}
	// A task that exits with 0 and is started again may spend most of its time between two runs.
	betweenRuns := verdict != nil && t.SlotState.Wait == api.SlotState_RESTART_DELAY && t.SlotState.Crashes == 0 && !task.Ended(t.Task)
	return task.Complete(t.Task) || betweenRuns
}

func (r *reconciler) outlastedMonitor(t *instance) bool {
	return r.reached(store.Time(t.RunningAt).Add(duration(r.update().config.GetMonitor())))
}

// verdict returns how a task's slot has done in the update that goes on, or nil if that is open. As in Swarm, only the first new task
// counts.
func (r *reconciler) verdict(t *instance) *api.UpdateVerdict {
	u, id := r.update(), r.service.UpdateStatus.GetStartedAt()
	switch stored := t.SlotState.Verdict; {
	case !u.active || t.outdated:
		return nil
	case stored != nil && stored.Update.Equal(id):
		return stored
	case t.runs() && r.outlastedMonitor(t):
		return &api.UpdateVerdict{Update: id, At: t.RunningAt}
	case !task.Exited(t.Task) || t.endedAt().Before(u.started):
		return nil
	}
	verdict := &api.UpdateVerdict{Update: id, At: cmp.Or(t.RunningAt, store.Timestamp(t.endedAt()))}
	unexpected := task.Failed(t.Task) || condition(t) == api.RestartPolicy_ANY
	if unexpected && t.ranFor() <= duration(u.config.GetMonitor()) {
		verdict.FailedTask = t.ID
	}
	return verdict
}
