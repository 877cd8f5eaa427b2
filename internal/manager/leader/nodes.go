package leader

import (
	"context"
	"fmt"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/auth/certificates"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/store"
)

// Raft is the part of the raft node that tasks use.
type Raft interface {
	// Changed returns a channel that is closed when the leader or the membership changes, or when a peer is lost, comes
	// back, or was restarted.
	Changed() <-chan struct{}
	Status(ctx context.Context) (raft.Status, error)
}

// Members is the part of the store that tasks about members use.
type Members interface {
	Applied() state.Applied
	Root() store.ReadTx
	Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error)
}

// Nodes keeps a node object for each member. It is READY while the leader can reach the member, and otherwise DOWN.
type Nodes struct {
	Raft  Raft
	Store Members
}

// Name implements Task.
func (Nodes) Name() string { return "update the managers' nodes" }

// Kinds implements Task.
func (Nodes) Kinds() []holdfast.Kind { return []holdfast.Kind{holdfast.Kind_KIND_NODE} }

// Signal implements Task.
func (n Nodes) Signal() <-chan struct{} { return n.Raft.Changed() }

// Run implements Task.
func (n Nodes) Run(ctx context.Context, _ Changes) (time.Duration, error) {
	st, err := n.Raft.Status(ctx)
	if err != nil {
		return 0, err
	}
	// Usually there is nothing to do. Finding that out takes no transaction.
	if ok, err := reconciled(n.Store.Root(), n.Store.Applied().Peers, st); err != nil || ok {
		return 0, err
	}
	ctx = state.WithRequest(ctx, state.Request{Caller: Caller})
	_, err = n.Store.Update(ctx, func(tx *store.Tx) error { return ensureNodes(tx, st) })
	return 0, err
}

// reconciled reports whether the node objects match the membership.
func reconciled(tx store.ReadTx, peers []holdfast.Peer, st raft.Status) (bool, error) {
	members := map[string]bool{}
	for _, p := range peers {
		members[p.NodeID] = true
		n := store.Nodes.Get(tx, p.NodeID)
		if n == nil || !n.Equal(asMember(n, p, st)) {
			return false, nil
		}
	}
	nodes, err := store.Nodes.Find(tx, store.All())
	if err != nil {
		return false, err
	}
	for n := range nodes {
		if n.ManagerStatus != nil && !members[n.ID] {
			return false, nil
		}
	}
	return true, nil
}

// ensureNodes updates the node objects to match the membership.
func ensureNodes(tx *store.Tx, st raft.Status) error {
	for _, p := range tx.Peers() { // not those of an earlier read, which could bring back a removed node
		if err := ensureNode(tx, p, st); err != nil {
			return fmt.Errorf("node %s: %w", p.NodeID, err)
		}
	}
	return dismissRemoved(tx)
}

// Dismissals is the part of Nodes that completes the removal of a member, by blocking its certificate. That cannot wait for an upgrade.
type Dismissals struct{ Nodes }

// Run implements Task.
func (d Dismissals) Run(ctx context.Context, _ Changes) (time.Duration, error) {
	_, err := d.Store.Update(state.WithRequest(ctx, state.Request{Caller: Caller}), func(tx *store.Tx) error {
		tx.PrecedeUpgrade()
		return dismissRemoved(tx)
	})
	return 0, err
}

// dismissRemoved updates or removes the nodes of the managers that are no longer members.
func dismissRemoved(tx *store.Tx) error {
	members := map[string]bool{}
	for _, p := range tx.Peers() {
		members[p.NodeID] = true
	}

	nodes, err := store.Nodes.FindAll(tx, store.All())
	if err != nil {
		return err
	}
	for _, n := range nodes {
		switch {
		case members[n.ID]:
		case isLeftBehind(tx, n):
			_, err = rules.RemoveNode(tx, n.ID, false)
		case n.ManagerStatus != nil:
			err = dismiss(tx, n)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isLeftBehind reports whether a node that is no member's belongs to a manager from before a restore or a forced new cluster. Such a node
// is removed, because it would hide the engine with the same hostname from "ctl node rm". It stays if a user's own controller has given
// it tasks.
func isLeftBehind(tx *store.Tx, n *api.Node) bool {
	wasManager := n.ManagerStatus != nil || kinds.IsFormerManager(n)
	if !wasManager || store.ClusterOf(tx).GetRefounding() == nil || !tx.Inherited(n.Meta.Version.Index) {
		return false
	}
	tasks, err := store.Tasks.FindAll(tx, store.ByNodeID(n.ID))
	return err == nil && len(tasks) == 0
}

// dismiss turns the node of a manager that was removed into one that is down.
func dismiss(tx *store.Tx, n *api.Node) error {
	before := n.Status
	n = n.Copy()
	n.ManagerStatus, n.Role, n.Spec.DesiredRole = nil, api.NodeRole_WORKER, api.NodeRole_WORKER
	n.Certificate = api.Certificate{} // blocked below
	n.Status.State, n.Status.Message = api.NodeStatus_DOWN, kinds.Dismissed
	rules.NoteNodeState(tx, before, n)
	if _, err := store.Nodes.Update(tx, n); err != nil {
		return err
	}
	return certificates.BlockManager(tx, n)
}

func ensureNode(tx *store.Tx, p holdfast.Peer, st raft.Status) error {
	old := store.Nodes.Get(tx, p.NodeID)
	if old != nil {
		n := asMember(old, p, st)
		rules.NoteNodeState(tx, old.Status, n)
		_, err := store.Nodes.Update(tx, n)
		return err
	}
	_, err := store.Nodes.Create(tx, asMember(NewMember(p.NodeID, p.Hostname), p, st))
	return err
}

// NewMember returns the node of a new manager.
func NewMember(nodeID, hostname string) *api.Node {
	return &api.Node{
		ID: nodeID, Role: api.NodeRole_MANAGER, Description: &api.NodeDescription{Hostname: hostname},
		Spec: api.NodeSpec{
			Annotations: api.Annotations{Name: hostname}, DesiredRole: api.NodeRole_MANAGER, Membership: api.NodeSpec_ACCEPTED,
		},
	}
}

// asMember returns a copy of a node, updated from the membership and the leader's view of the member.
func asMember(n *api.Node, p holdfast.Peer, st raft.Status) *api.Node {
	n = n.Copy()
	n.Role, n.Spec.DesiredRole = api.NodeRole_MANAGER, api.NodeRole_MANAGER
	if n.Description == nil {
		n.Description = &api.NodeDescription{}
	}
	n.Description.Hostname = p.Hostname
	n.Status.Addr = p.Addr
	reach := api.RaftMemberStatus_UNREACHABLE
	n.Status.State, n.Status.Message = api.NodeStatus_DOWN, "the leader cannot reach this manager"
	if st.Reachable(p.RaftID) {
		reach = api.RaftMemberStatus_REACHABLE
		n.Status.State, n.Status.Message = api.NodeStatus_READY, ""
	}
	n.ManagerStatus = &api.ManagerStatus{
		RaftID: p.RaftID, Addr: p.Addr, Leader: p.RaftID == st.Leader, Reachability: reach,
	}
	return n
}
