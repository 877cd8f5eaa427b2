package task

import (
	"holdfast/api"
	"holdfast/internal/cli/display"
)

// The words for tasks that their engines report as COMPLETE, although they may not have done their work.
const (
	WordUnhealthy = "unhealthy"
	WordExited    = "exited"
)

// StateWord returns the state of a task as ctl and the web UI show it.
//
// An engine reports exit code 0 as COMPLETE, also if it has stopped the container because of its health check. The managers know that
// only if the check has never passed. So a task is not called complete if a check may have stopped it later, or if it should have kept
// running. That includes most tasks whose check is in their image, where the managers do not see it.
func StateWord(t *api.Task) string {
	_, hasCheck := UnhealthyAfter(&t.Spec)
	switch {
	case !Complete(t), t.JobIteration != nil:
		return display.Word(t.Status.State)
	case NeverHealthy(t):
		return WordUnhealthy
	case hasCheck, StoppedServing(t), ShouldKeepRunning(t):
		return WordExited
	}
	return display.Word(t.Status.State)
}

// ShouldKeepRunning reports whether a task is restarted whenever it ends, and is no periodic work.
func ShouldKeepRunning(t *api.Task) bool {
	isRestarted := t.Spec.Restart == nil || t.Spec.Restart.Condition == api.RestartPolicy_ANY
	return t.JobIteration == nil && isRestarted && !HasLongRestartDelay(t)
}

// MayHaveFailedCheck reports whether a task has exited with 0, and only its engine knows whether the health check in its spec was why.
func MayHaveFailedCheck(t *api.Task) bool {
	_, hasCheck := UnhealthyAfter(&t.Spec)
	return hasCheck && t.Status.Err == "" && StateWord(t) == WordExited
}

// Problem returns the error of a task. If a task has none, but may have been stopped by its health check, it says so.
func Problem(t *api.Task) string {
	if MayHaveFailedCheck(t) {
		return "exit code 0, by itself or because its health check failed"
	}
	return t.Status.Err
}
