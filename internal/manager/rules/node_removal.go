package rules

import (
	"errors"
	"fmt"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/certificates"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/taskreason"
	"holdfast/manager/state/store"
)

// The limits for the tasks that one transaction ends. They leave room for the node and the cluster object, which it may
// change as well.
const (
	maxOrphans     = store.MaxOperations - 2
	maxOrphanBytes = 1 << 20
)

// ErrManyTasks means that RemoveNode failed because the node has more unfinished tasks than one transaction can end.
// Call EmptyNode until RemoveNode succeeds.
var ErrManyTasks = errors.New("too many unfinished tasks")

// RemoveNode removes a node. It refuses if the node is a member of the raft group or, unless force is set, if the node
// is not down. In the same transaction, the node's unfinished tasks become orphaned and its certificate is blocked.
func RemoveNode(tx *store.Tx, id string, force bool) (*api.Node, error) {
	n, err := removable(tx, id, force)
	if err != nil {
		return nil, err
	}
	name := nodeName(n)
	tasks, all, err := unfinishedTasks(tx, id)
	if err == nil && !all {
		err = &errkind.Error{
			Kind: errkind.Limit, Max: fmt.Sprintf("%d tasks, %d bytes", maxOrphans, maxOrphanBytes), Err: ErrManyTasks,
			Msg:  "the node has more unfinished tasks than one transaction can end",
			Hint: "remove the node in a separate request: ctl node rm " + name,
		}
	}
	if err == nil {
		err = orphan(tx, tasks)
	}
	if err == nil && n.ManagerStatus != nil { // its member was removed just now
		err = certificates.BlockManager(tx, n)
	} else if err == nil {
		err = certificates.BlockWorker(tx, n)
	}
	if err != nil {
		return nil, errkind.Naming(err, store.Nodes.Noun(), name)
	}
	return store.Nodes.Delete(tx, id)
}

// FormerManagers returns the nodes of managers that are no longer among the members, and have one of the hostnames or IDs.
func FormerManagers(tx store.ReadTx, members []holdfast.Peer, names ...string) ([]*api.Node, error) {
	nodes, err := store.Nodes.FindAll(tx, store.All())
	return slices.DeleteFunc(nodes, func(n *api.Node) bool {
		named := slices.Contains(names, n.ID) || slices.Contains(names, n.Description.GetHostname())
		member := slices.ContainsFunc(members, func(p holdfast.Peer) bool { return p.NodeID == n.ID })
		return !named || member || n.ManagerStatus == nil && !kinds.IsFormerManager(n)
	}), err
}

// RemoveFormerManagers removes these nodes.
func RemoveFormerManagers(tx *store.Tx, names ...string) error {
	nodes, err := FormerManagers(tx, tx.Peers(), names...)
	if err != nil {
		return err
	}
	for _, n := range nodes {
		if _, err := RemoveNode(tx, n.ID, false); err != nil {
			return err
		}
	}
	return nil
}

// EmptyNode prepares a node with too many tasks for RemoveNode. It drains the node, so that it gets no new tasks, and
// marks as many unfinished tasks as orphaned as one transaction can change. It does nothing if the node no longer
// exists.
func EmptyNode(tx *store.Tx, id string, force bool) error {
	if store.Nodes.Get(tx, id) == nil {
		return nil
	}
	n, err := removable(tx, id, force)
	if err != nil {
		return err
	}
	if n.Spec.Availability != api.NodeSpec_DRAIN {
		drained := *n
		drained.Spec.Availability = api.NodeSpec_DRAIN
		if _, err := store.Nodes.Update(tx, maintained(tx, n, &drained)); err != nil {
			return err
		}
	}
	tasks, _, err := unfinishedTasks(tx, id)
	if err != nil {
		return err
	}
	return orphan(tx, tasks)
}

// removable returns the node with an ID, or an error if it must not be removed.
func removable(tx *store.Tx, id string, force bool) (*api.Node, error) {
	n, err := get(tx, store.Nodes, id)
	if err != nil {
		return nil, err
	}
	name := nodeName(n)
	if slices.ContainsFunc(tx.Peers(), func(p holdfast.Peer) bool { return p.NodeID == id }) {
		return nil, errcode.NodeIsMember.New().
			On(store.Nodes.Noun(), name).WithHint("remove the manager from the cluster first: ctl member rm %s", name)
	}
	if kinds.IsManagerEngine(n) && n.Status.State == api.NodeStatus_READY { // only a worker is told to stop its containers
		return nil, errcode.NodeIsManagerEngine.New().
			On(store.Nodes.Noun(), name).WithHint("ctl node demote %s", name)
	}
	// A manager's node may still be READY although the manager was just removed.
	if n.Status.State == api.NodeStatus_READY && n.ManagerStatus == nil && !force {
		return nil, errcode.NodeNotDown.New().
			On(store.Nodes.Noun(), name).WithHint("drain the node and stop its Docker Engine, or use --force")
	}
	return n, nil
}

// unfinishedTasks returns the unfinished tasks of a node, but at most as many as one transaction can end. all reports
// whether there are no more.
func unfinishedTasks(tx *store.Tx, nodeID string) (tasks []*api.Task, all bool, err error) {
	found, err := store.Tasks.Find(tx, store.ByNodeID(nodeID))
	if err != nil {
		return nil, false, err
	}
	bytes := 0
	for t := range found {
		if t.Status.State >= api.TaskState_COMPLETE {
			continue
		}
		bytes += t.Size()
		if len(tasks) == maxOrphans || len(tasks) > 0 && bytes > maxOrphanBytes {
			return tasks, false, nil
		}
		tasks = append(tasks, t)
	}
	return tasks, true, nil
}

// orphan marks the tasks of a removed node as orphaned, because nobody reports their state any more.
func orphan(tx *store.Tx, tasks []*api.Task) error {
	for _, t := range tasks {
		orphan := *t
		orphan.EndedAt = store.Timestamp(tx.Now())
		orphan.Status = api.TaskStatus{Timestamp: store.Timestamp(tx.Now()), State: api.TaskState_ORPHANED}
		taskreason.OfRemovedNode().Set(&orphan.Status)
		if _, err := store.Tasks.Update(tx, &orphan); err != nil {
			return err
		}
	}
	return nil
}
