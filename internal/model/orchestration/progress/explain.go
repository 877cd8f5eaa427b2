package progress

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// Explain returns how many tasks of a service run, and why the others do not, each reason once. For a job that does not run now, it returns
// what Runs does. The tasks must be sorted as by task.Sort.
func Explain(s *api.Service, tasks []*api.Task, nodes map[string]*api.Node) []string {
	replicas := ReplicasOf(s, slices.Values(tasks), nodes)
	switch {
	case IsStopped(s):
		return explainStopped(s, tasks, nodes)
	case servicespec.JobWaits(s) && replicas.Running > 0:
		return append(Runs(s), summary(s, tasks, replicas))
	case servicespec.JobWaits(s):
		return Runs(s)
	}
	lines := append([]string{summary(s, tasks, replicas)}, Runs(s)...)
	if n := clearing(s, tasks); n > 0 {
		lines = append(lines, "the run begins when "+subject(n, "of the previous run has", "of the previous run have")+" stopped")
	} else if turn := AwaitsTurn(s, tasks); turn != "" {
		lines = append(lines, turn)
	} else if len(tasks) == 0 && replicas.Desired > 0 {
		lines = append(lines, "no tasks have been created; to turn orchestration on: ctl cluster update --controllers")
	}
	switch s.UpdateStatus.GetState() {
	case api.UpdateStatus_UNKNOWN, api.UpdateStatus_COMPLETED:
	default: // it goes on, has stopped, or has taken back what the user wanted
		lines = append(lines, display.PlainExits(s.UpdateStatus.Message))
	}
	if s.Rebalancing {
		lines = append(lines, "the tasks are being rebalanced across the nodes")
	}
	lines = append(lines, Reasons(s, tasks, nodes)...)

	// Such a task counts as done, so it is no obstacle. But its health check may have stopped it.
	isInDoubt := func(t *api.Task) bool { return task.Current(t) && task.MayHaveFailedCheck(t) && IsGood(s, t, nodes) }
	if i := slices.IndexFunc(tasks, isInDoubt); i >= 0 {
		lines = append(lines, Reason(s, tasks[i], nil, nodes))
	}

	stops := func(t *api.Task) bool { return !task.Wanted(t) && task.Up(t, nodes[t.NodeID]) && !ofEarlierRun(s, t) }
	if n := count(tasks, stops); n > 0 {
		lines = append(lines, subject(n, "is", "are")+" stopping")
	}
	return append(lines, Unmoved(tasks)...)
}

// summary puts the numbers of tasks into words.
func summary(s *api.Service, tasks []*api.Task, r Replicas) string {
	if servicespec.IsJob(&s.Spec) {
		total := s.Spec.GetReplicatedJob().GetTotalCompletions()
		if s.Spec.GetGlobalJob() != nil {
			total = r.Completed + count(tasks, func(t *api.Task) bool { return task.Current(t) && !task.Complete(t) && !ofEarlierRun(s, t) })
		}
		return fmt.Sprintf("%d of %d tasks are complete, %d running", r.Completed, total, r.Running)
	}
	line := fmt.Sprintf("%d of %d tasks are running", r.Running, r.Desired)
	for _, word := range []string{display.Word(api.TaskState_COMPLETE), task.WordExited, task.WordUnhealthy} {
		if n := count(tasks, func(t *api.Task) bool { return task.Current(t) && task.StateWord(t) == word }); n > 0 {
			line += fmt.Sprintf(", %d %s", n, word)
		}
	}
	return line
}

// Unmoved returns why tasks could not be moved to other nodes. Each runs on where it was. The tasks must be sorted as by task.Sort.
func Unmoved(tasks []*api.Task) (all []string) {
	for slot := range Slots(tasks) {
		newest := slot[0]
		for _, t := range slot {
			hasSuccessor := newest != t && task.Wanted(newest)
			if t.Moves && task.Live(t) && !hasSuccessor {
				why := cmp.Or(newest.Status.Err, "its successor did not start in time")
				all = append(all, fmt.Sprintf("task %d could not be moved, and keeps running on its node: %s", t.Slot, why))
			}
		}
	}
	return all
}

// LacksSlots reports whether a replicated service or a running job has fewer slots than it asks for. Only the managers know whether the
// cluster's task limit is the reason. The tasks must be sorted as by task.Sort.
func LacksSlots(s *api.Service, tasks []*api.Task) bool {
	return occupiedSlots(tasks) < WantedSlots(s) && !servicespec.JobWaits(s) && !IsStopped(s)
}

// LargeChange is the number of slots above which a change of a service takes turns with other large changes.
const LargeChange = 200

// AwaitsTurn says that a replicated service has far more or fewer slots than it asks for, or returns "". Only the leader knows whose turn
// it is. The tasks must be sorted as by task.Sort.
func AwaitsTurn(s *api.Service, tasks []*api.Task) string {
	wanted, occupied := WantedSlots(s), occupiedSlots(tasks)
	verb, n := "created", wanted-occupied
	if occupied > wanted {
		verb, n = "removed", occupied-wanted
	}
	if s.Spec.GetReplicated() == nil || IsStopped(s) || n <= LargeChange {
		return ""
	}
	return fmt.Sprintf("%d tasks have not been %s yet; a change of more than %d tasks waits for its turn among other large changes",
		n, verb, LargeChange)
}

func occupiedSlots(tasks []*api.Task) (n uint64) {
	for slot := range Slots(tasks) {
		if slices.ContainsFunc(slot, task.Current) {
			n++
		}
	}
	return n
}

// WantedSlots returns the number of slots that a replicated service or job asks for, and 0 in the global modes.
func WantedSlots(s *api.Service) uint64 {
	return s.Spec.GetReplicated().GetReplicas() + s.Spec.GetReplicatedJob().GetTotalCompletions()
}

// Slots yields the tasks of each slot, the newest first. The tasks must be sorted as by task.Sort.
func Slots(tasks []*api.Task) iter.Seq[[]*api.Task] {
	return func(yield func([]*api.Task) bool) {
		for begin, end := 0, 0; begin < len(tasks); begin = end {
			for end < len(tasks) && task.SlotOf(tasks[end]) == task.SlotOf(tasks[begin]) {
				end++
			}
			if !yield(tasks[begin:end]) {
				return
			}
		}
	}
}

func count(tasks []*api.Task, counts func(*api.Task) bool) (n uint64) {
	for _, t := range tasks {
		if counts(t) {
			n++
		}
	}
	return n
}
