package dockerview

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/errcode"
	"holdfast/internal/orchestration/taskreason"
)

// Managers of release 0.4.0 and earlier send errors without codes, and tasks have no codes before cluster format 4. The functions here
// recover the codes from the texts of those releases. These texts are history: do not change them when a message is reworded.

// releasedError is the pattern of a message. Its groups are the arguments.
type releasedError struct {
	code    errcode.Code
	pattern string
}

func releasedErrors() []releasedError {
	return []releasedError{
		{errcode.NotFound, `^not found$`},
		{errcode.NameTaken, `^name conflicts with an existing object: (\S+) is (\S+)`},
		{errcode.ObjectChanged, `^update out of sequence: the change was made from revision (\d+), the object is now at (\d+)`},
		{errcode.SpecChanged, `^update out of sequence: the change was made from revision (\d+), the spec last changed at (\d+)`},
		{errcode.Empty, `^is empty`},
		{errcode.Negative, `^is (\S+), must not be negative`},
		{errcode.TooShort, `^is (\S+), must be at least (\S+)`},
		{errcode.Immutable, `^cannot be changed$`},
		{errcode.ImmutableValue, `^cannot be changed from (\S*) to (.*)`},
		{errcode.OnlyLabelsChange, `^cannot be changed: only the labels`},
		{errcode.NameTooLong, `^has (\d+) characters, at most (\d+)`},
		{errcode.InvalidName, `^(".*") is not a valid name$`},
		{errcode.WrongClusterName, `^must be (\w+), is (".*")`},
		{errcode.DataTooLarge, `^has (\d+) bytes, must be smaller than (\d+)`},
		{errcode.UsedByService, `^is in use by the services (\S+)$`},
		{errcode.UsedByServices, `^is in use by the services (.+)`},
		{errcode.UsedByTasks, `^is in use by the tasks (.+)`},
		{errcode.DataNotFound, `^(secret|config) (\S+) \((.+)\) not found`},
		{errcode.FileConflict, `^(secret|config)s (\S+) and (\S+) use the same file (.+)`},
		{errcode.NetworkNotFound, `^network (\S+) not found`},
		{errcode.IngressInUse, `^the services (([^\s,]+).*) publish ports`},
		{errcode.IngressExists, `^there already is an ingress network: (.*) \((\w+)\)`},
		{errcode.IngressAttachable, `^an ingress network cannot be attachable`},
		{errcode.AttachedToIngress, `^(\S+) is the ingress network`},
		{errcode.NoIngress, `there is no ingress network`},
		{errcode.IngressWithDNSRR, `in dnsrr mode`},
		{errcode.PublishedTwice, `^(\S+) is published twice`},
		{errcode.PortInUse, `^port (\d+)/(\w+) is already in use by service (\S+) \((\S+)\) as (.+)`},
		{errcode.NoPreviousSpec, `^does not have a previous spec to`},
		{errcode.AlreadyRolledBack, `^does not have a previous spec:`},
		{errcode.JobWithUpdateConfig, `^a job cannot have an update config`},
		{errcode.InvalidConstraint, `^(".*") is not a valid constraint`},
		{errcode.TooLittleCPU, `^is (\S+) CPUs`},
		{errcode.TooLittleMemory, `^is (\S+) bytes`},
		{errcode.InvalidImage, `^(".*") is not a valid image reference: (.*)`},
		{errcode.MountedTwice, `^(.+) is mounted twice`},
		{errcode.NodeIsMember, `^is a manager and still a member`},
		{errcode.NodeIsManagerEngine, `^is a cluster manager`},
		{errcode.NodeNotDown, `^is not down`},
	}
}

// parseError returns the code and the arguments of a released message, or "".
func parseError(message string) (code errcode.Code, args []string) {
	for _, known := range releasedErrors() {
		groups := regexp.MustCompile(known.pattern).FindStringSubmatch(message)
		if groups == nil {
			continue
		}
		for _, arg := range groups[1:] {
			if unquoted, err := strconv.Unquote(arg); err == nil && strings.HasPrefix(arg, `"`) {
				arg = unquoted
			}
			args = append(args, arg)
		}
		return known.code, args
	}
	return "", nil
}

// parseReason returns the code of a released status, or nil.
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
