package reconcile

import (
	"time"

	"holdfast/api"
	"holdfast/manager/state/store"
)

// nodes is the part of Cluster that finds nodes.
type nodes interface {
	Node(id string) *api.Node
	Workers() []*api.Node
}

func isDown(n *api.Node) bool { return n != nil && n.Status.State == api.NodeStatus_DOWN }

func isDrained(n *api.Node) bool { return n != nil && n.Spec.Availability == api.NodeSpec_DRAIN }

func takesTasks(n *api.Node) bool {
	return n != nil && n.Status.State == api.NodeStatus_READY && n.Spec.Availability == api.NodeSpec_ACTIVE
}

// drainDeadline returns when the tasks must have left a node whose drain has a deadline.
func drainDeadline(n *api.Node) time.Time {
	return store.Time(n.Spec.Drain.Since).Add(duration(n.Spec.Drain.Deadline))
}
