package upgrade

import (
	"slices"
	"strconv"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/orchestration/taskreason"
)

// Before format 4, the status of a task had only a text. These texts are stored data: do not change them when a message is reworded.

// parseReason returns the code of a status that was stored without one, or nil.
func parseReason(s *api.TaskStatus) *api.TaskReason {
	switch {
	case s.State == api.TaskState_ASSIGNED && strings.HasPrefix(s.Message, "assigned to "):
		return &api.TaskReason{Code: taskreason.Assigned}
	case s.State == api.TaskState_ORPHANED && s.Message == "task belonged to a node that has been removed":
		return &api.TaskReason{Code: taskreason.NodeRemoved}
	case s.State != api.TaskState_PENDING:
		return nil
	case strings.HasPrefix(s.Err, "no Docker Engine has joined"):
		return &api.TaskReason{Code: taskreason.NoEngine}
	}
	if refusals, ok := parseRefusals(s.Err); ok {
		return &api.TaskReason{Code: taskreason.NoSuitableNode, Refusals: refusals}
	}
	unscheduled := []string{"waiting for a node", "waiting for an address", "waits for a node", "waits for an address"}
	if slices.Contains(unscheduled, s.Message) {
		return &api.TaskReason{Code: taskreason.Unscheduled}
	}
	return nil
}

// parseRefusals reads a text such as "no suitable node: 1 node is down, 2 nodes are on a different platform".
func parseRefusals(text string) (all []*api.NodeRefusal, ok bool) {
	list, ok := strings.CutPrefix(text, "no suitable node: ")
	if !ok {
		return nil, false
	}
	for part := range strings.SplitSeq(list, ", ") {
		words := strings.SplitN(part, " ", 4) // the number, "node", "is", and the refusal
		n, err := strconv.ParseUint(words[0], 10, 32)
		if err != nil || len(words) < 4 {
			return nil, false
		}
		all = append(all, &api.NodeRefusal{Code: parseRefusal(words[3]), Nodes: uint32(n)})
	}
	return all, true
}

// parseRefusal returns the code of a refusal for which Swarm has words of its own, or "".
func parseRefusal(why string) string {
	switch {
	case strings.HasPrefix(why, "excluded by the constraint"):
		return taskreason.Constraint
	case why == "on a different platform", why == "of another platform":
		return taskreason.Platform
	case why == "without enough free resources":
		return taskreason.Resources
	case why == "at the maximum of tasks per node":
		return taskreason.MaxReplicas
	case why == "without a free host port":
		return taskreason.HostPort
	case strings.Contains(why, " plugin "):
		return taskreason.Plugin
	}
	return ""
}
