package servicestate

import (
	"fmt"
	"time"

	"holdfast/api"
	"holdfast/internal/orchestration/task"
	"holdfast/internal/orchestration/verdict"
)

// Crashes says which running tasks are between two crashes, or returns "". tasks may be any part of one service's tasks.
func Crashes(tasks []*api.Task, now time.Time) string {
	var worst, lastFailed *api.Task
	for _, t := range tasks {
		if task.Running(t) && verdict.InCrashLoop(t, now) && t.SlotState.Crashes > worst.GetSlotState().GetCrashes() {
			worst = t
		}
	}
	if worst == nil {
		return ""
	}
	for _, t := range tasks {
		if task.Failed(t) && task.SameSlot(t, worst) && t.Meta.CreatedVersion.Index >= lastFailed.GetMeta().CreatedVersion.Index {
			lastFailed = t
		}
	}
	text := fmt.Sprintf("a task keeps exiting: it has failed %d times in a row", worst.SlotState.Crashes)
	if why := lastFailed.GetStatus().Err; why != "" {
		text += ", last with: " + why
	}
	return text
}

// isResting reports whether a task waits for a long restart delay, after its predecessor has done its work. Unlike task.Rests, it
// also works for the tasks of other controllers.
func isResting(t, predecessor *api.Task) bool {
	isFine := task.Live(t) && t.Status.Err == ""
	return isFine && task.Complete(predecessor) && task.HasLongRestartDelay(t)
}
