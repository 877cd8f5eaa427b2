package reconcile

import (
	"slices"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

const (
	// maxBackoff is the longest pause that backoff adds up to. A longer restart delay still holds.
	maxBackoff = 5 * time.Minute
	// stableAfter is how long a task must run for its slot's earlier crashes to be forgotten.
	stableAfter = time.Minute
	// maxRestartTimes bounds the size of a task. A slot that may restart more often than this within its window never gives up.
	maxRestartTimes = 1000
)

// restart applies the restart policy to a slot whose task has ended.
func (r *reconciler) restart(s *slot) {
	switch t := s.current; {
	case !r.mayRestart(t):
		r.finish(t)
	case s.frozen:
	case t.Status.State == api.TaskState_ORPHANED: // it was lost with its engine, which is not its fault
		r.replace(s, "")
	case t.outdated && !r.update().paused: // the new spec may be the remedy
		r.replace(s, "")
	case !r.reached(store.Time(t.SlotState.NextStart)):
		// Engines pull and create a held task, and may reject it long before its start. Its successor would be rejected just as fast.
		t.SlotState.Wait = api.SlotState_RESTART_DELAY
	default:
		state := r.countAttempt(t)
		r.stop(t, "")
		r.create(s, s.NodeID, state)
	}
}

// countAttempt returns the state for the successor of a task that is restarted.
func (r *reconciler) countAttempt(t *instance) api.SlotState {
	state, policy := r.inheritance(t), r.spec.Task.Restart
	ended := attemptEnd(t)
	state.Attempts++
	if window := duration(policy.Window); window > 0 && policy.MaxAttempts > 0 {
		times := append(after(state.Restarts, ended.Add(-window)), store.Timestamp(ended))
		state.Restarts = times[max(0, len(times)-maxRestartTimes):]
	}
	if state.Crashes++; task.Complete(t.Task) {
		state.Crashes = 0
	}
	state.NextStart = store.Timestamp(ended.Add(backoff(duration(policy.Delay), state.Crashes)))
	return state
}

// attemptEnd returns when a task's attempt was over: when it has ended, but not before it was due to start.
func attemptEnd(t *instance) time.Time { return latest(t.endedAt(), store.Time(t.SlotState.NextStart)) }

// backoff returns the pause before a restart. It doubles with each crash after the first, which spares registries and logs.
func backoff(delay time.Duration, crashes uint32) time.Duration {
	pause := delay
	for ; crashes > 1 && pause > 0 && pause < maxBackoff; crashes-- {
		pause = min(2*pause, maxBackoff)
	}
	return pause
}

// provedStable reports whether a task has run for so long that its slot is not in a crash loop.
func (r *reconciler) provedStable(t *instance) bool {
	if task.Ended(t.Task) {
		return t.ranFor() >= stableAfter
	}
	return task.Running(t.Task) && r.Now.Sub(store.Time(t.RunningAt)) >= stableAfter
}

// mayRestart reports whether a task that has ended gets a successor. The answer does not depend on the present time, so a slot that has
// given up does not start again when its window has passed.
func (r *reconciler) mayRestart(t *instance) bool {
	policy := t.Spec.Restart
	switch {
	case t.Status.State == api.TaskState_ORPHANED:
		return !r.mustNotRepeat(t)
	case condition(t) == api.RestartPolicy_NONE:
		return false
	case task.Complete(t.Task) && (r.isJob() || condition(t) == api.RestartPolicy_ON_FAILURE):
		return false
	case policy.GetMaxAttempts() == 0:
		return true
	case duration(policy.Window) == 0:
		return t.SlotState.Attempts < policy.MaxAttempts
	}
	inWindow := after(t.SlotState.Restarts, t.endedAt().Add(-duration(policy.Window)))
	return uint64(len(inWindow)) < policy.MaxAttempts
}

// mustNotRepeat reports whether a task belongs to a job that must not run twice, and may have started.
func (r *reconciler) mustNotRepeat(t *instance) bool {
	return r.isJob() && condition(t) == api.RestartPolicy_NONE && task.Assigned(t.Task) && !task.Held(t.Task)
}

func condition(t *instance) api.RestartPolicy_RestartCondition {
	if t.Spec.Restart == nil {
		return api.RestartPolicy_ANY
	}
	return t.Spec.Restart.Condition
}

// after returns a copy of the times that are later than another.
func after(times []*types.Timestamp, limit time.Time) []*types.Timestamp {
	return slices.DeleteFunc(slices.Clone(times), func(at *types.Timestamp) bool { return !store.Time(at).After(limit) })
}
