package diagnosis

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/orchestration/taskreason"
)

// These are the exit codes of a program that SIGKILL or SIGTERM has ended.
const (
	exitKilled     = 137
	exitTerminated = 143
)

// CanAsk reports whether it makes sense to offer a question to the engines of a cluster. The managers enforce who may ask.
func CanAsk(c *api.Cluster) bool { return !c.Spec.DisableExec && c.Follows == "" }

// EngineMayKnowMore reports whether the status of a task may be the result of a lack of memory, or of a health check.
func EngineMayKnowMore(t *api.Task) bool {
	if !HasContainer(t) {
		return false
	}

	if task.Failed(t) {
		code := t.Status.GetContainer().GetExitCode()
		hasLimit := t.Spec.Resources.GetLimits().GetMemoryBytes() > 0 // if only a child is killed, the program chooses the exit code
		return code == exitKilled || code == exitTerminated || hasLimit || strings.Contains(t.Status.Err, "unhealthy")
	}

	test := t.Spec.GetContainer().GetHealthcheck().GetTest()
	mayHaveCheck := len(test) == 0 || test[0] != "NONE"
	return mayHaveCheck && (task.Complete(t) || t.Status.State == api.TaskState_STARTING)
}

// Hint names the command that asks the engines about a service.
func Hint(service string) string {
	return "to check for a lack of memory or a failed health check, an admin can run: ctl service why --ask-engine " +
		display.ShellWord(service)
}

// Remedies names the way out where the status of a task does not.
func Remedies(tasks []*api.Task, nodes map[string]*api.Node) []string {
	return slices.Concat(remediesAfterUnlock(tasks, nodes), remediesForEarlierCopies(tasks))
}

// remediesForEarlierCopies helps a task that has given up its data, and for which only the nodes that it had left before remain.
func remediesForEarlierCopies(tasks []*api.Task) (lines []string) {
	for _, t := range tasks {
		for _, refusal := range t.Status.Reason.GetRefusals() {
			if !task.Live(t) || refusal.GetCode() != taskreason.EarlierCopy {
				continue
			}

			service := t.ServiceAnnotations.Name
			lines = append(lines, fmt.Sprintf("to continue %s.%d with an earlier copy: ctl service home --back --slot %d --node NODE %s; "+
				"to start empty on that node, delete its copy: ctl volume rm --node NODE %s",
				service, t.Slot, t.Slot, display.ShellWord(service), display.ShellWord(refusal.Argument)))
		}
	}
	slices.Sort(lines)
	return lines
}

// remediesAfterUnlock says how to repair the engines that reject tasks after they were unlocked. Engines have no codes for their errors,
// only texts.
func remediesAfterUnlock(tasks []*api.Task, nodes map[string]*api.Node) (lines []string) {
	// A rejection is history once the engine has got further with a later task.
	latest := map[string]*api.Task{}
	for _, t := range tasks {
		wasTried := task.Running(t) || task.Exited(t)
		if wasTried && t.Meta.CreatedVersion.Index >= latest[t.NodeID].GetMeta().CreatedVersion.Index {
			latest[t.NodeID] = t
		}
	}

	for id, t := range latest {
		if n := nodes[id]; n != nil && strings.Contains(t.Status.Err, "swarm is not active") {
			lines = append(lines, fmt.Sprintf("the engine of node %s has rejected a task because of a race after its unlock; "+
				"if that continues, restart Docker there, and run docker swarm unlock again", kinds.Node().Name(n)))
		}
	}
	slices.Sort(lines)
	return lines
}
