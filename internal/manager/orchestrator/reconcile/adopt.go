package reconcile

import (
	"slices"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// adopt gives a state to a slot that has none, because its tasks were written by another orchestrator, such as SwarmKit's. Only here is
// state derived from the task history.
func (c classifier) adopt(s *slot) {
	// The state goes to the current task, or else to the newest.
	i := slices.IndexFunc(s.tasks, func(t *draft) bool { return task.Current(t.Task) })
	vacant := i < 0
	i = max(i, 0)
	t, history := s.tasks[i], s.tasks[i+1:]
	if t.stored.SlotState != nil || t.DesiredState == api.TaskState_REMOVE {
		return
	}
	if last := slices.IndexFunc(history, (*draft).hasRun); last >= 0 {
		c.homes.set(t.SlotState, c.homes.of(history[last]))
	}
	c.adoptAttempts(t, history)
	if vacant {
		// SwarmKit shuts a task down that has ended for good, and leaves it as the newest of its slot.
		hasGivenUp := task.Exited(t.Task) && !c.spec.mayRestart(t)
		hadItsOneRun := t.hasRun() && c.spec.mustNotRepeat(t)
		t.SlotState.Final = hasGivenUp || hadItsOneRun
	}
}

// adoptAttempts counts the restarts that have led to a task. The history is ordered from the newest to the oldest.
func (c classifier) adoptAttempts(t *draft, history []*draft) {
	state := t.SlotState
	hasWindow := t.Spec.Restart.GetMaxAttempts() > 0 && duration(t.Spec.Restart.GetWindow()) > 0
	inCrashLoop := true // until a task turns up that has worked
	for _, old := range history {
		// Attempts count for one spec, and for one run of a job.
		if !servicespec.SameWork(&old.Spec, &t.Spec) || !old.JobIteration.Equal(t.JobIteration) {
			break
		}
		if !task.Exited(old.Task) { // it was moved or lost, which is no attempt
			inCrashLoop = inCrashLoop && !old.hasRun()
			continue
		}
		state.Attempts++
		if hasWindow && len(state.Restarts) < maxRestartTimes {
			state.Restarts = append(state.Restarts, store.Timestamp(old.endedAt()))
		}
		inCrashLoop = inCrashLoop && task.Failed(old.Task)
		if inCrashLoop {
			state.Crashes++
			inCrashLoop = !c.clock.wasStable(old) // the crash of a stable task is the first of its loop
		}
	}
	slices.Reverse(state.Restarts)

	awaitsRestart := task.Held(t.Task) && state.Attempts > 0 && task.Exited(history[0].Task)
	if awaitsRestart {
		pause := c.spec.restartPause(t.Spec.Restart, state.Crashes)
		state.NextStart = store.Timestamp(store.Time(t.Meta.CreatedAt).Add(pause))
	}
}
