package verdict

import (
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
)

const (
	// maxExits is the number of tasks that may exit in one slot before the rollout of a spec counts as failed.
	maxExits = 3
	// recoveryTime is how long a task must run before earlier crashes in its slot no longer count.
	recoveryTime = time.Minute
)

// InCrashLoop reports whether the slot of a task keeps exiting, even if this task runs at the moment.
func InCrashLoop(t *api.Task, now time.Time) bool {
	hasRecovered := task.Complete(t) || task.Running(t) && now.Sub(timeOf(t.RunningAt)) >= recoveryTime
	return task.Current(t) && t.SlotState.GetCrashes() >= maxExits && !hasRecovered
}

// KeepsExiting reports whether too many tasks with the current spec have exited in one slot. It counts the tasks for which counts is true.
func KeepsExiting(s *api.Service, tasks []*api.Task, counts func(*api.Task) bool) bool {
	return progress.Failures(s, tasks, counts) >= maxExits
}
