package diagnosis

import (
	"cmp"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/servicestate"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/orchestration/verdict"
	"holdfast/internal/model/servicespec"
)

// maxSuspects bounds the length of an explanation, and the number of relays that it needs.
const maxSuspects = 3

// Suspects returns the tasks whose containers can explain the present trouble of a service, one for each error. Those that have ended come
// first, beginning with the newest. The tasks must be sorted as by task.Sort.
func Suspects(s *api.Service, tasks []*api.Task, nodes map[string]*api.Node, now time.Time) []*api.Task {
	level := servicestate.Of(s, tasks, nodes, now).Level()
	isTroubled := level == servicestate.Failure || level == servicestate.Warning

	failedSpec := specOfFailedRollout(s, tasks)

	var ended, starting []*api.Task
	for slot := range progress.Slots(tasks) {
		culprit := culpritOf(slot, now)
		for _, t := range slot {
			// Many programs exit with 0 when a failed health check stops them. In a service that is well, they have done their work.
			isFault := task.Failed(t) || isTroubled
			keepsSlotDown := t == culprit && isFault && servicestate.HasLetDown(s, t, nodes)

			// The slot of such a task may be well again, with the previous version.
			isOfRun := t.JobIteration == nil || (task.Failed(t) && task.OfRun(s, t))
			failedRollout := failedSpec != nil && task.Exited(t) && isOfRun && servicespec.SameTasks(failedSpec, &t.Spec)

			switch {
			case !IsReachable(t, nodes[t.NodeID]):
			case keepsSlotDown, failedRollout:
				ended = append(ended, t)
			case task.Wanted(t) && t.Status.State == api.TaskState_STARTING:
				starting = append(starting, t)
			}
		}
	}

	slices.SortStableFunc(ended, newestFirst)
	return distinct(append(ended, starting...))
}

// LastExited returns the last task whose container has exited by itself, however long ago, or nil.
func LastExited(tasks []*api.Task) *api.Task {
	exited := slices.DeleteFunc(slices.Clone(tasks), func(t *api.Task) bool { return !task.Exited(t) || !HasContainer(t) })
	if len(exited) == 0 {
		return nil
	}
	return slices.MinFunc(exited, newestFirst)
}

// HasContainer reports whether an engine has created a container for a task.
func HasContainer(t *api.Task) bool { return t.Status.GetContainer().GetContainerID() != "" }

// IsReachable reports whether a task has a container on a node that is not down. n is nil if the node was removed.
func IsReachable(t *api.Task, n *api.Node) bool {
	return HasContainer(t) && n != nil && n.Status.State != api.NodeStatus_DOWN
}

// culpritOf returns the task from whose exit a slot has not recovered, or nil.
func culpritOf(slot []*api.Task, now time.Time) *api.Task {
	newest := slot[0]
	hasRecovered := task.Running(newest) && !verdict.InCrashLoop(newest, now)

	switch {
	case !task.Current(newest), hasRecovered:
		return nil
	case task.Exited(newest):
		return newest
	case len(slot) > 1 && task.Exited(slot[1]):
		return slot[1]
	}
	return nil
}

// specOfFailedRollout returns the spec of the last update or run, if that has failed or was rolled back. Otherwise it returns nil.
func specOfFailedRollout(s *api.Service, tasks []*api.Task) *api.TaskSpec {
	if servicestate.OfRollout(s).Level() == servicestate.Failure {
		return &s.Spec.Task
	}
	if !progress.IsRollback(s.UpdateStatus) {
		return nil
	}

	// An automatic rollback leaves no previous spec in the service, so only the tasks have it.
	var newest *api.Task
	for _, t := range tasks {
		if !task.UpToDate(s, t) && t.Meta.CreatedVersion.Index > newest.GetMeta().CreatedVersion.Index {
			newest = t
		}
	}
	if newest == nil {
		return nil
	}
	return &newest.Spec
}

func newestFirst(a, b *api.Task) int {
	return cmp.Or(b.EndedAt.Compare(a.EndedAt), cmp.Compare(b.Meta.Version.Index, a.Meta.Version.Index))
}

// distinct returns the first task for each state and error.
func distinct(tasks []*api.Task) (chosen []*api.Task) {
	for _, t := range tasks {
		isAlike := func(other *api.Task) bool {
			return other.Status.State == t.Status.State && other.Status.Err == t.Status.Err
		}
		if len(chosen) < maxSuspects && !slices.ContainsFunc(chosen, isAlike) {
			chosen = append(chosen, t)
		}
	}
	return chosen
}
