package dockerview

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"holdfast/api"
)

// Service returns a service with Swarm's message for a completed rollback. The reason for an automatic rollback follows that message.
// The result is s itself, or a shallow copy.
func Service(s *api.Service) *api.Service {
	if s.UpdateStatus.GetState() != api.UpdateStatus_ROLLBACK_COMPLETED {
		return s
	}
	const completed = "rollback completed"
	shown, status := *s, *s.UpdateStatus
	if strings.HasPrefix(status.Message, "update rolled back") {
		status.Message = completed + ": " + status.Message
	} else {
		status.Message = completed
	}
	shown.UpdateStatus = &status
	return &shown
}

// Task returns a task with Swarm's wording of the statuses that managers write. The result is t itself, or a shallow copy.
func Task(t *api.Task) *api.Task { return new(Wordings).Task(t) }

// Wordings rewords the statuses of a list of tasks. Pending tasks mostly have the same reason as the task before them, and rewording a
// reason takes long, so it remembers the last one. The zero value is ready to use, by one goroutine.
type Wordings struct{ storedReason, shownReason string }

// Of returns the message and the error of a task's status in Swarm's words.
func (w *Wordings) Of(s *api.TaskStatus) (message, reason string) {
	if s.State != api.TaskState_PENDING {
		return taskMessage(s), s.Err
	}
	if s.Err != w.storedReason {
		w.storedReason, w.shownReason = s.Err, noSuitableNode(s.Err)
	}
	return taskMessage(s), w.shownReason
}

// Task is like the function Task.
func (w *Wordings) Task(t *api.Task) *api.Task {
	message, reason := w.Of(&t.Status)
	if message == t.Status.Message && reason == t.Status.Err {
		return t
	}
	shown := *t
	shown.Status.Message, shown.Status.Err = message, reason
	return &shown
}

func taskMessage(s *api.TaskStatus) string {
	switch m := s.Message; {
	case s.State == api.TaskState_NEW && m == "":
		return "created"
	case s.State == api.TaskState_PENDING && isUnscheduled(m):
		return "pending task scheduling"
	case s.State == api.TaskState_ASSIGNED && strings.HasPrefix(m, "assigned to "):
		return "scheduler assigned task to node"
	case s.State == api.TaskState_ORPHANED && m == "task belonged to a node that has been removed":
		return "Task belonged to a node that has been deleted"
	}
	return s.Message
}

// isUnscheduled reports whether a pending task's message only says that the task has not been scheduled yet.
func isUnscheduled(message string) bool {
	return slices.Contains([]string{
		"", "created", "waiting for a node", "waiting for an address",
		"waits for a node", "waits for an address", // as stored by managers before 0.4.0
	}, message)
}

// noSuitableNode rewords the scheduler's reason, such as "no suitable node: 1 node is down, 2 nodes are on a different platform". The
// scheduler's own text follows Swarm's if it is more precise.
func noSuitableNode(reason string) string {
	const none = "no suitable node"
	if strings.HasPrefix(reason, "no Docker Engine has joined") {
		return none + ": " + reason
	}
	own, ok := strings.CutPrefix(reason, none+": ")
	if !ok {
		return reason
	}
	counts, details := map[string]int{}, ""
	for part := range strings.SplitSeq(own, ", ") {
		words := strings.SplitN(part, " ", 4) // the number, "node", "is", and the refusal
		n, err := strconv.Atoi(words[0])
		if err != nil || len(words) < 4 {
			return reason
		}
		format, exact := swarmRefusal(words[3])
		if counts[format] += n; !exact {
			details = ": " + own
		}
	}
	formats := slices.SortedFunc(maps.Keys(counts), func(a, b string) int { return cmp.Or(counts[b]-counts[a], cmp.Compare(a, b)) })
	for i, format := range formats { // Swarm begins with the most frequent one
		nodes := fmt.Sprint(counts[format], " nodes")
		if counts[format] == 1 {
			nodes = "1 node"
		}
		formats[i] = strings.Replace(format, "{nodes}", nodes, 1)
	}
	return none + " (" + strings.Join(formats, "; ") + ")" + details
}

// swarmRefusal returns Swarm's words for why nodes refuse a task, and whether they say as much as the scheduler's.
func swarmRefusal(why string) (format string, exact bool) {
	if strings.HasPrefix(why, "excluded by the constraint") { // scripts compare Swarm's whole text, so the constraint is left out
		return "scheduling constraints not satisfied on {nodes}", true
	}
	switch why {
	case "on a different platform", "of another platform": // managers before 0.4.0 store the second text
		return "unsupported platform on {nodes}", true
	case "without enough free resources":
		return "insufficient resources on {nodes}", true
	case "at the maximum of tasks per node":
		return "max replicas per node limit exceed", true
	case "without a free host port":
		return "host-mode port already in use on {nodes}", true
	}
	if strings.Contains(why, " plugin ") {
		return "missing plugin on {nodes}", false
	}
	return "{nodes} not available for new tasks", false
}
