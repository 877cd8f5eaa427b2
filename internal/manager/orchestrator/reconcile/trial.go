package reconcile

import (
	"cmp"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// slotResult says how the first new task of a slot has done in a rollout. It is no verdict, although the released names of its message and
// of its field, SlotState.Verdict, say so.
type slotResult = api.UpdateVerdict

// trial is how one slot has done with the new spec. It paces a rollout, and fails it. Whether the spec as a whole has worked is the
// verdict of the service.
type trial struct {
	// first is the result of the slot's first new task, or nil while that is open. As in Swarm, only that task can fail an update. It hands
	// the result on to its successors.
	first *slotResult
	// hasStayedUp means that the new spec does not fail at once. Until one slot shows that, the rollout is in its first batch.
	hasStayedUp bool
	// works means that the slot does what the new spec asks for.
	works bool
}

// trialOf judges a slot by its current task.
func (r *rollout) trialOf(t *draft) trial {
	if t.outdated {
		return trial{}
	}

	found := trial{first: r.firstResult(t)}
	hasPassed := found.first != nil && found.first.FailedTask == ""

	// A slot that was added has a result without a time.
	if found.first != nil {
		found.hasStayedUp = hasPassed && !store.Time(found.first.At).Before(r.firstStarted)
	} else {
		found.hasStayedUp = t.runs() && !store.Time(t.RunningAt).Before(r.firstStarted) && r.clock.outlasted(t, r.firstTasksPeriod())
	}

	// After a failure, the slot has recovered only once a task has outlasted the monitor period.
	if t.runs() {
		found.works = hasPassed || r.clock.outlasted(t, r.monitor())
		return found
	}

	// A task that exits with 0 and is started again may spend most of its time between two runs.
	awaitsRestart := t.SlotState.Wait == api.SlotState_RESTART_DELAY && !task.Ended(t.Task)
	isBetweenRuns := found.first != nil && awaitsRestart && t.SlotState.Crashes == 0
	found.works = t.hasDoneItsWork() || isBetweenRuns
	return found
}

// firstResult returns the value for trial.first.
func (r *rollout) firstResult(t *draft) *slotResult {
	if !r.active {
		return nil
	}

	// The start time identifies a rollout, so one that is resumed judges its slots again.
	id := r.status.StartedAt
	if stored := t.SlotState.Verdict; stored != nil && stored.Update.Equal(id) {
		return stored
	}

	// A canary never passes by running: it can fail for as long as the rollout is not promoted.
	if t.runs() && !r.canariesOnly && r.clock.outlasted(t, r.failureWindow()) {
		return &slotResult{Update: id, At: t.RunningAt}
	}
	if !task.Exited(t.Task) || t.endedAt().Before(r.started) {
		return nil
	}

	result := &slotResult{Update: id, At: cmp.Or(t.RunningAt, store.Timestamp(t.endedAt()))}
	// The end of a task has the time of its report. If that was held up, nothing shows that the task has outlasted the window.
	wasMonitored := r.canariesOnly || t.ranFor() <= r.failureWindow() || r.clock.wasUnheard(t)
	if t.exitedUnexpectedly() && wasMonitored {
		result.FailedTask = t.ID
	}
	return result
}
