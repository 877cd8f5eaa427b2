package servicestate

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/orchestration/verdict"
	"holdfast/internal/model/servicespec"
)

// Crashes says which running tasks are between two crashes, or returns "". tasks may be any part of one service's tasks.
func Crashes(tasks []*api.Task, now time.Time) string { return crashesOf(tasks, now, task.Running) }

// CrashLoop is Crashes for a slot in any phase of its loop, so its words change only with the next crash.
func CrashLoop(tasks []*api.Task, now time.Time) string { return crashesOf(tasks, now, task.Wanted) }

func crashesOf(tasks []*api.Task, now time.Time, counts func(*api.Task) bool) string {
	var worst, lastFailed *api.Task
	for _, t := range tasks {
		if counts(t) && verdict.InCrashLoop(t, now) && t.SlotState.Crashes > worst.GetSlotState().GetCrashes() {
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

	name := cmp.Or(kinds.SlotName(worst, nil), "a task")
	text := fmt.Sprintf("%s keeps exiting: it has failed %d times in a row", name, worst.SlotState.Crashes)
	why := lastFailed.GetStatus().Err
	switch _, _, hasCode := display.ExitCode(why); {
	case display.IsUnhealthy(why):
		text += ", last in its health check"
	case hasCode:
		text += ", last with " + display.PlainExits(why)
	case why != "":
		text += ", last with: " + why
	}
	return display.WithPeriod(text)
}

// Steady is Of for people. While a slot keeps exiting, Of changes with each start and each crash. Steady stays at Crashing.
func Steady(s *api.Service, tasks []*api.Task, nodes map[string]*api.Node, now time.Time) State {
	state := Of(s, tasks, nodes, now)
	lacksTasks := state == Down || state == Degraded
	if !lacksTasks || servicespec.IsJob(&s.Spec) {
		return state
	}

	// A slot whose tasks never get to run stays down, so there is nothing to steady.
	hasRunAndFailed := func(t *api.Task) bool { return task.Failed(t) && t.RunningAt != nil && task.UpToDate(s, t) }
	isLooping := func(t *api.Task) bool { return task.Wanted(t) && verdict.InCrashLoop(t, now) }
	for slot := range progress.Slots(tasks) {
		if slices.ContainsFunc(slot, isLooping) && slices.ContainsFunc(slot, hasRunAndFailed) {
			return Crashing
		}
	}
	return state
}

// isResting reports whether a task waits for a long restart delay, after its predecessor has done its work. Unlike task.Rests, it
// also works for the tasks of other controllers.
func isResting(t, predecessor *api.Task) bool {
	isFine := task.Live(t) && t.Status.Err == ""
	return isFine && task.Complete(predecessor) && task.HasLongRestartDelay(t)
}
