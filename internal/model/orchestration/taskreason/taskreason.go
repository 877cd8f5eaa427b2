// Package taskreason makes the statuses that managers give to tasks, where Docker has other words for them. Each has a stored code.
// Holdfast's text is made here, and Docker's in internal/manager/docker/dockerview, both from the code.
//
//	taskreason.AssignedTo("worker1").Set(&t.Status)
//
// A code never changes once it is released.
package taskreason

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
)

// The values of TaskReason.Code.
const (
	Unscheduled    = "UNSCHEDULED" // it waits for a node or an address, for a reason that Swarm does not have
	NoEngine       = "NO_ENGINE"
	NoSuitableNode = "NO_SUITABLE_NODE"
	AwaitsData     = "AWAITS_DATA" // it waits for the node that has its data, or for a user to name that node
	Assigned       = "ASSIGNED"
	NodeRemoved    = "NODE_REMOVED"
	NeverHealthy   = "NEVER_HEALTHY" // it has exited with code 0, but only because its engine has stopped it
)

const waitingForNode = "waiting for a node"

// Status is what a manager says about a task.
type Status struct {
	Message, Err string
	Reason       *api.TaskReason // nil if Docker's clients get the same words
}

// Set writes the status and its code.
func (s Status) Set(to *api.TaskStatus) { to.Message, to.Err, to.Reason = s.Message, s.Err, s.Reason }

// WaitingForNode is the status of a task that waits for a certain node.
func WaitingForNode(why string) Status {
	return Status{Message: waitingForNode, Err: why, Reason: &api.TaskReason{Code: Unscheduled}}
}

// WaitingForData is the status of a task that cannot run where its data is.
func WaitingForData(why string) Status {
	return Status{Message: "waiting for its data", Err: why, Reason: &api.TaskReason{Code: AwaitsData}}
}

// WaitingForAddress is the status of a task that gets no address in one of its networks.
func WaitingForAddress(why string) Status {
	return Status{Message: "waiting for an address", Err: why, Reason: &api.TaskReason{Code: Unscheduled}}
}

// Refused is the status of a task that every node refuses. Without refusals, the cluster has no engine.
func Refused(refusals []*api.NodeRefusal) Status {
	if len(refusals) == 0 {
		const why = "no Docker Engine has joined; to add one: ctl cluster token worker"
		return Status{Message: waitingForNode, Err: why, Reason: &api.TaskReason{Code: NoEngine}}
	}
	reason := &api.TaskReason{Code: NoSuitableNode, Refusals: refusals}
	return Status{Message: waitingForNode, Err: "no suitable node: " + List(refusals), Reason: reason}
}

// AssignedTo is the status of a task that has got its node.
func AssignedTo(node string) Status {
	return Status{Message: "assigned to " + node, Reason: &api.TaskReason{Code: Assigned}}
}

// OfRemovedNode is the status of a task whose node was removed.
func OfRemovedNode() Status {
	return Status{Message: "task belonged to a node that has been removed", Reason: &api.TaskReason{Code: NodeRemoved}}
}

// StoppedByHealthCheck is the status of a task whose health check has never passed, and whose program exits with 0 when it is stopped.
func StoppedByHealthCheck() Status {
	const why = "the health check never passed, so the engine stopped the container"
	return Status{Message: "finished", Err: why, Reason: &api.TaskReason{Code: NeverHealthy}}
}

// List returns a text such as "1 node is down, 2 nodes are drained".
func List(refusals []*api.NodeRefusal) string {
	var parts []string
	for _, r := range refusals {
		verb := "node is"
		if r.GetNodes() > 1 {
			verb = "nodes are"
		}
		parts = append(parts, fmt.Sprintf("%d %s %s", r.GetNodes(), verb, Words(r.GetCode(), r.GetArgument())))
	}
	slices.Sort(parts)
	return strings.Join(parts, ", ")
}
