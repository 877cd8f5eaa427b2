package reconcile

import (
	"slices"

	"holdfast/api"
	"holdfast/internal/kinds"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

// adopt gives a state to a slot that has none, because its tasks were written in cluster format 1 or by SwarmKit. Only here is state
// derived from the task history.
func (r *reconciler) adopt(s *slot) {
	i := slices.IndexFunc(s.tasks, func(t *instance) bool { return task.Current(t.Task) })
	vacant := i < 0
	i = max(i, 0)
	t, history := s.tasks[i], s.tasks[i+1:]
	if r.stateOf(t.stored) != nil || t.DesiredState == api.TaskState_REMOVE {
		return
	}
	if last := slices.IndexFunc(history, (*instance).hasRun); last >= 0 {
		r.setHome(t.SlotState, r.homeOf(history[last]))
	}
	r.adoptAttempts(t, history)
	if vacant {
		// SwarmKit shuts a task down that has ended for good, and leaves it as the newest of its slot.
		t.SlotState.Final = task.Exited(t.Task) && !r.mayRestart(t) || t.hasRun() && r.mustNotRepeat(t)
	}
}

func (r *reconciler) adoptAttempts(t *instance, history []*instance) {
	state, crashLoop := t.SlotState, true
	hasWindow := t.Spec.Restart.GetMaxAttempts() > 0 && duration(t.Spec.Restart.GetWindow()) > 0
	for _, old := range history {
		// Attempts count for one spec, and for one run of a job.
		if !kinds.SameWork(&old.Spec, &t.Spec) || !old.JobIteration.Equal(t.JobIteration) {
			break
		}
		if !task.Exited(old.Task) {
			crashLoop = crashLoop && !old.hasRun()
			continue
		}
		state.Attempts++
		if hasWindow && len(state.Restarts) < maxRestartTimes {
			state.Restarts = append(state.Restarts, store.Timestamp(old.endedAt()))
		}
		crashLoop = crashLoop && task.Failed(old.Task)
		if crashLoop {
			state.Crashes++
			crashLoop = !r.provedStable(old)
		}
	}
	slices.Reverse(state.Restarts)
	if task.Held(t.Task) && state.Attempts > 0 && task.Exited(history[0].Task) {
		pause := r.restartPause(t.Spec.Restart, state.Crashes)
		state.NextStart = store.Timestamp(store.Time(t.Meta.CreatedAt).Add(pause))
	}
}
