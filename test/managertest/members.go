package managertest

import (
	"context"
	"fmt"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/rules/allocator"
	"holdfast/internal/model/clusterstate"
	"holdfast/internal/model/id"
	"holdfast/manager/state/store"
)

// managerNodes returns the nodes of the members, the leader first.
func managerNodes(o Options) (nodes []*api.Node) {
	hostnames := o.Managers
	if len(hostnames) == 0 {
		hostnames = []string{"manager"}
	}

	const firstRaftID = 5068176337018957071
	for i, hostname := range hostnames {
		n := leader.NewMember(hostname, hostname)
		n.ManagerStatus = &api.ManagerStatus{
			RaftID: firstRaftID + uint64(i), Addr: fmt.Sprintf("192.0.2.%d:2377", i+1), //nolint:gosec // not negative
			Leader: i == 0, Reachability: api.RaftMemberStatus_REACHABLE,
		}
		if o.Lifelike {
			n.ID, n.Status.State = id.Scatter("manager "+hostname), api.NodeStatus_READY
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// LoseManager records that a member is unreachable. If no quorum is left, only the Cluster service notices that.
func (m *Manager) LoseManager(hostname string) {
	_, err := m.store.Update(m.t.Context(), func(tx *store.Tx) error {
		nodes, err := store.Nodes.FindAll(tx, store.ByName(hostname))
		for _, n := range nodes {
			if n.ManagerStatus != nil && err == nil {
				before := n.Status
				n = n.Copy()
				n.Status.State, n.ManagerStatus.Reachability = api.NodeStatus_DOWN, api.RaftMemberStatus_UNREACHABLE
				n.Status.Message = "the leader cannot reach this manager"
				rules.NoteNodeState(tx, before, n)
				_, err = store.Nodes.Update(tx, n)
			}
		}
		return err
	})
	m.check(err)
}

// cluster answers questions about the members from their nodes.
type cluster struct {
	holdfast.UnimplementedClusterServer
	store *store.MemoryStore
}

func (c cluster) Members(context.Context, *holdfast.MembersRequest) (*holdfast.MembersResponse, error) {
	nodes, err := store.Nodes.FindAll(c.store.Root(), store.ByRole(api.NodeRole_MANAGER))
	r := &holdfast.MembersResponse{}
	for _, n := range nodes {
		status := n.ManagerStatus
		if status == nil {
			continue
		}

		member := &holdfast.Member{
			RaftID: status.RaftID, NodeID: n.ID, Hostname: n.Description.GetHostname(), Addr: status.Addr, Role: "voter",
			Leader: status.Leader, Reachable: status.Reachability == api.RaftMemberStatus_REACHABLE, Version: "1.2.3",
			Format: store.Format,
		}
		if member.Reachable {
			member.AppliedRevision, member.State, member.StateHash = c.store.Root().Revision(), "replicate", "equal"
			member.MatchIndex = member.AppliedRevision
		}
		r.Members = append(r.Members, member)
	}

	if clusterstate.QuorumOf(r.Members).Health() == clusterstate.NoQuorum {
		for _, member := range r.Members {
			member.Leader = false
		}
	}
	return r, err
}

func (c cluster) Status(ctx context.Context, _ *holdfast.StatusRequest) (*holdfast.StatusResponse, error) {
	members, err := c.Members(ctx, nil)
	if err != nil {
		return nil, err
	}

	at := c.store.Status()
	r := &holdfast.StatusResponse{
		ClusterID: ClusterID, Term: 1, Format: c.store.ClusterFormat(), Revision: at.Revision, Members: members.Members,
	}
	for _, member := range r.Members {
		if member.Leader {
			r.Leader = member.RaftID
		}
	}
	if r.Leader == 0 {
		return nil, errkind.New(errkind.NoLeader, "the cluster has no leader")
	}

	r.Networks, err = allocator.Use(c.store.Root())
	return r, err
}
