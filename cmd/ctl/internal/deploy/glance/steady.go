package glance

import (
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/servicestate"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/orchestration/verdict"
)

// steadyWhy rewrites the lines of "service why" for a view that is refreshed. A slot that restarts passes through several states within
// seconds, so it is described by how its last task has ended.
func steadyWhy(why []string, s *api.Service, tasks []*api.Task, nodes map[string]*api.Node, now time.Time) []string {
	var exits []string
	var others []*api.Task
	for slot := range progress.Slots(tasks) {
		last := restartedTask(slot, nodes, now)
		if last == nil || !task.Failed(last) || !servicestate.HasLetDown(s, last, nodes) {
			others = append(others, slot...)
		} else if len(exits) == 0 {
			exits = append(exits, progress.Reason(s, last, nil, nodes))
		}
	}
	if len(exits) == 0 || progress.IsStopped(s) {
		return why
	}
	if loop := servicestate.CrashLoop(tasks, now); loop != "" {
		exits = []string{loop}
	}

	// The first line counts the running tasks.
	passing := append(progress.Reasons(s, tasks, nodes), why[0], servicestate.Crashes(tasks, now))
	lasting := slices.DeleteFunc(slices.Clone(why), func(line string) bool { return slices.Contains(passing, line) })
	return slices.Concat(exits, progress.Reasons(s, others, nodes), lasting)
}

// restartedTask returns the task after whose exit a slot is starting again, or nil. A successor with trouble of its own is the news.
func restartedTask(slot []*api.Task, nodes map[string]*api.Node, now time.Time) *api.Task {
	newest := slot[0]
	hasRecovered := task.Running(newest) && !verdict.InCrashLoop(newest, now)

	switch {
	case !task.Wanted(newest), task.Final(newest), task.Lost(newest, nodes[newest.NodeID]), hasRecovered:
		return nil
	case task.Exited(newest):
		return newest
	case len(slot) > 1 && newest.Status.Err == "":
		return slot[1]
	}
	return nil
}
