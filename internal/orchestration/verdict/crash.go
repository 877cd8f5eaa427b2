package verdict

import (
	"fmt"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/orchestration/task"
)

const (
	// recoveryTime is how long a task must run before earlier crashes in its slot no longer count.
	recoveryTime = time.Minute
	// longRestartDelay is the restart delay from which a service that exits with 0 is taken to run periodically.
	longRestartDelay = 30 * time.Second
)

// InCrashLoop reports whether the slot of a task keeps exiting, even if this task runs at the moment.
func InCrashLoop(t *api.Task, now time.Time) bool {
	hasRecovered := task.Complete(t) || task.Running(t) && now.Sub(timeOf(t.RunningAt)) >= recoveryTime
	return task.Current(t) && t.SlotState.GetCrashes() >= maxExits && !hasRecovered
}

// Crashes says which running tasks are between two crashes, or returns "". tasks may be any part of one service's tasks.
func Crashes(tasks []*api.Task, now time.Time) string {
	var worst, lastFailed *api.Task
	for _, t := range tasks {
		if task.Running(t) && InCrashLoop(t, now) && t.SlotState.Crashes > worst.GetSlotState().GetCrashes() {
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

// isResting reports whether a task waits for a long restart delay, after its predecessor has done its work. Swarm's users run periodic
// work that way.
func isResting(t, predecessor *api.Task) bool {
	isFine := task.Live(t) && t.Status.Err == ""
	return isFine && task.Complete(predecessor) && hasLongRestartDelay(t)
}

func hasLongRestartDelay(t *api.Task) bool {
	delay, _ := types.DurationFromProto(t.Spec.Restart.GetDelay()) // 0 if it has none
	return delay >= longRestartDelay
}
