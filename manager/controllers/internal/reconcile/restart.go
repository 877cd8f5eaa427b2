package reconcile

import (
	"slices"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/kinds"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

const (
	// stableAfter is how long a task must run for its slot's earlier crashes to be forgotten.
	stableAfter = time.Minute
	// maxRestartTimes bounds the size of a task. A slot that may restart more often than this within its window never gives up.
	maxRestartTimes = 1000
)

// restart applies the restart policy to a slot whose task has ended.
func (r *reconciler) restart(s *slot) {
	t, next := s.current, r.successorOf(s.current)
	notItsFault := t.Status.State == api.TaskState_ORPHANED
	getsNewSpec := t.outdated && !next.earlier && !r.update().paused
	switch {
	case !r.mayRestart(t):
		r.finish(t)
	case s.frozen: // its node takes no task now
	case notItsFault, getsNewSpec: // the new spec may be the remedy, so there is no reason to wait
		r.replaceWith(s, next, "")
	case !r.passed(store.Time(t.SlotState.NextStart)):
		// Engines pull and create a held task, and may reject it long before its start. Its successor would be rejected just as fast.
		t.SlotState.Wait = api.SlotState_RESTART_DELAY
	default:
		state := r.countAttempt(t, next)
		r.stop(t, "")
		r.create(s, s.NodeID, next, state)
	}
}

// countAttempt returns the state for the successor of a task that is restarted.
func (r *reconciler) countAttempt(t *instance, next *template) api.SlotState {
	state, policy := r.inheritance(t, next), next.spec.Restart
	ended := attemptEnd(t)
	state.Attempts++
	if window := duration(policy.GetWindow()); window > 0 && policy.MaxAttempts > 0 {
		times := append(after(state.Restarts, ended.Add(-window)), store.Timestamp(ended))
		state.Restarts = times[max(0, len(times)-maxRestartTimes):]
	}
	state.Crashes++
	if task.Complete(t.Task) {
		state.Crashes = 0
	}
	state.NextStart = store.Timestamp(ended.Add(r.restartPause(policy, state.Crashes)))
	state.LeavesHome = r.triesAnotherNode(t, &state)
	return state
}

// attemptEnd returns when a task's attempt was over: when it has ended, but not before it was due to start.
func attemptEnd(t *instance) time.Time { return latest(t.endedAt(), store.Time(t.SlotState.NextStart)) }

// restartPause returns the pause before a restart. If the service has a maximum for it, it doubles with each crash after the first,
// which spares registries and logs.
func (r *reconciler) restartPause(policy *api.RestartPolicy, crashes uint32) time.Duration {
	pause, most := kinds.DefaultRestartDelay, duration(r.spec.RestartMaxDelay)
	if policy.GetDelay() != nil {
		pause = duration(policy.Delay)
	}
	for ; crashes > 1 && pause > 0 && pause < most; crashes-- {
		pause = min(2*pause, most)
	}
	return pause
}

// provedStable reports whether a task has run for so long that its slot is not in a crash loop.
func (r *reconciler) provedStable(t *instance) bool { return r.uptime(t) >= stableAfter }

// uptime returns for how long a task is known to have run.
func (r *reconciler) uptime(t *instance) time.Duration {
	switch {
	case task.Ended(t.Task):
		return t.ranFor()
	case !task.Running(t.Task):
		return 0
	case isDown(t.node):
		return store.Time(t.node.Status.Since).Sub(store.Time(t.RunningAt))
	}
	return r.Now.Sub(store.Time(t.RunningAt))
}

// mayRestart reports whether a task that has ended gets a successor. The answer does not depend on the present time, so a slot that has
// given up does not start again when its window has passed.
func (r *reconciler) mayRestart(t *instance) bool {
	policy := t.Spec.Restart
	switch {
	case task.Pruned(t.Task): // it has never started
		return true
	case t.Status.State == api.TaskState_ORPHANED: // it was lost with its engine or node, perhaps in the middle of its work
		return condition(t) != api.RestartPolicy_NONE || !t.mayHaveStarted()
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
	return r.isJob() && condition(t) == api.RestartPolicy_NONE && t.mayHaveStarted()
}

// runsOnce reports whether a task has the restart condition none, and its slot is not about to get a new spec.
func (r *reconciler) runsOnce(t *instance) bool {
	return condition(t) == api.RestartPolicy_NONE && (!t.outdated || r.withholdsSpec())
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
