package reconcile

import (
	"slices"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// maxRestartTimes bounds the size of a task. A slot that may restart more often than this within its window never gives up.
const maxRestartTimes = 1000

// mayRestart reports whether a task that has ended gets a successor. The answer does not depend on the present time, so a slot that has
// given up does not start again when its window has passed.
func (s *serviceSpec) mayRestart(t *draft) bool {
	// The policy is the task's own, since an outdated task was started under an earlier one.
	policy, condition := t.Spec.Restart, t.restartCondition()
	switch {
	case task.Pruned(t.Task): // it has never started
		return true
	case t.Status.State == api.TaskState_ORPHANED: // it was lost with its engine or node, perhaps in the middle of its work
		return condition != api.RestartPolicy_NONE || !t.mayHaveStarted()
	case condition == api.RestartPolicy_NONE:
		return false
	case task.Complete(t.Task) && (s.isJob() || condition == api.RestartPolicy_ON_FAILURE): // its work is done
		return false
	case policy.GetMaxAttempts() == 0: // there is no limit
		return true
	case duration(policy.Window) == 0: // all attempts count, however old they are
		return t.SlotState.Attempts < policy.MaxAttempts
	}
	inWindow := after(t.SlotState.Restarts, t.endedAt().Add(-duration(policy.Window)))
	return uint64(len(inWindow)) < policy.MaxAttempts
}

// mustNotRepeat reports whether a task belongs to a job that must not run twice, and may have started.
func (s *serviceSpec) mustNotRepeat(t *draft) bool {
	return s.isJob() && t.restartCondition() == api.RestartPolicy_NONE && t.mayHaveStarted()
}

// countAttempt adds the end of a task to the state that its successor inherits, and sets when that may start.
func (s *serviceSpec) countAttempt(state *api.SlotState, t *draft, policy *api.RestartPolicy) {
	// A held task can be rejected before it is due to start. The next delay begins only after its own.
	ended := latest(t.endedAt(), store.Time(t.SlotState.NextStart))

	state.Attempts++
	if window := duration(policy.GetWindow()); window > 0 && policy.MaxAttempts > 0 {
		times := append(after(state.Restarts, ended.Add(-window)), store.Timestamp(ended))
		state.Restarts = times[max(0, len(times)-maxRestartTimes):]
	}
	// Attempts count all restarts. Crashes count only the failures in a row.
	state.Crashes++
	if t.hasDoneItsWork() {
		state.Crashes = 0
	}
	state.NextStart = store.Timestamp(ended.Add(s.restartPause(policy, state.Crashes)))
}

// restartPause returns the pause before a restart. If the service has a maximum for it, it doubles with each crash after the first,
// which spares registries and logs.
func (s *serviceSpec) restartPause(policy *api.RestartPolicy, crashes uint32) time.Duration {
	pause, most := servicespec.DefaultRestartDelay, duration(s.RestartMaxDelay)
	if policy.GetDelay() != nil {
		pause = duration(policy.Delay)
	}
	for ; crashes > 1 && pause > 0 && pause < most; crashes-- {
		pause = min(2*pause, most)
	}
	return pause
}

// after returns a copy of the times that are later than another.
func after(times []*types.Timestamp, limit time.Time) []*types.Timestamp {
	return slices.DeleteFunc(slices.Clone(times), func(at *types.Timestamp) bool { return !store.Time(at).After(limit) })
}
