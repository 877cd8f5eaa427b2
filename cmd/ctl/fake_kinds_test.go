package main

import (
	"context"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/wire/clusterformat"
)

// newFake returns a manager of a cluster with three members, two of which have the same hostname.
func newFake() *fake {
	f := &fake{}
	f.settings.Annotations.Name = "default"
	for _, hostname := range []string{"one", "twin", "twin"} {
		n := &api.Node{
			ID: f.newID("node"), Meta: f.meta(), Status: api.NodeStatus{State: api.NodeStatus_READY},
			Description: &api.NodeDescription{Hostname: hostname},
		}
		f.nodes = append(f.nodes, n)
		f.members = append(f.members, &holdfast.Member{
			RaftID: uint64(len(f.nodes)), NodeID: n.ID, Hostname: hostname, Addr: "127.0.0.1:1",
			Role: "voter", Leader: hostname == "one", Reachable: true, AppliedRevision: 7, Version: "v1.2.3",
			MatchIndex: 9, State: "replicate", StateHash: "equal", Format: clusterformat.Newest,
		})
	}
	f.nodes[0].ManagerStatus = &api.ManagerStatus{Leader: true}
	f.nodes[1].ManagerStatus = &api.ManagerStatus{Reachability: api.RaftMemberStatus_REACHABLE}
	f.begin()
	return f
}

func (f *fake) CreateNetwork(_ context.Context, r *api.CreateNetworkRequest) (*api.CreateNetworkResponse, error) {
	n := &api.Network{ID: f.newID("network"), Meta: f.meta(), Spec: *r.Spec}
	f.networks = append(f.networks, n)
	return &api.CreateNetworkResponse{Network: n}, nil
}

func (f *fake) CreateSecret(_ context.Context, r *api.CreateSecretRequest) (*api.CreateSecretResponse, error) {
	s := &api.Secret{ID: f.newID("secret"), Meta: f.meta(), Spec: *r.Spec}
	f.secrets = append(f.secrets, s)
	return &api.CreateSecretResponse{Secret: s}, nil
}

func (f *fake) CreateConfig(_ context.Context, r *api.CreateConfigRequest) (*api.CreateConfigResponse, error) {
	c := &api.Config{ID: f.newID("config"), Meta: f.meta(), Spec: *r.Spec}
	f.configs = append(f.configs, c)
	return &api.CreateConfigResponse{Config: c}, nil
}

func (f *fake) UpdateNode(_ context.Context, r *api.UpdateNodeRequest) (*api.UpdateNodeResponse, error) {
	n, err := find(f.nodes, "node", r.NodeID)
	if err == nil {
		n.Spec = *r.Spec
	}
	return &api.UpdateNodeResponse{Node: n}, err
}

func (f *fake) RemoveNode(_ context.Context, r *api.RemoveNodeRequest) (*api.RemoveNodeResponse, error) {
	n, err := find(f.nodes, "node", r.NodeID)
	if err == nil && n.Status.State == api.NodeStatus_READY && !r.Force {
		err = errkind.New(errkind.Refused, "is not down").On("node", r.NodeID)
	}
	if err == nil {
		err = remove(&f.nodes, "node", r.NodeID)
	}
	return &api.RemoveNodeResponse{}, err
}

func (f *fake) RemoveMember(_ context.Context, r *holdfast.RemoveMemberRequest) (*holdfast.RemoveMemberResponse, error) {
	f.members = slices.DeleteFunc(f.members, func(m *holdfast.Member) bool { return m.RaftID == r.RaftID })
	return &holdfast.RemoveMemberResponse{}, nil
}

func (f *fake) MoveLeader(_ context.Context, r *holdfast.MoveLeaderRequest) (*holdfast.MoveLeaderResponse, error) {
	for _, m := range f.members {
		m.Leader = m.RaftID == r.RaftID
	}
	return &holdfast.MoveLeaderResponse{}, nil
}
