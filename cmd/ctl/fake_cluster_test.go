package main

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/wire/clusterformat"
)

// present is the revision that Status and Compact report, regardless of changes.
const present = 7

func (f *fake) cluster() *api.Cluster {
	tokens := api.JoinTokens{Manager: "SWMTKN-1-m", Worker: "SWMTKN-1-w"}
	if f.rotated.ManagerJoinToken {
		tokens.Manager = "SWMTKN-1-new"
	}
	if f.rotated.WorkerJoinToken {
		tokens.Worker = "SWMTKN-1-new"
	}
	return &api.Cluster{
		ID: "cluster000000000000000001", Meta: api.Meta{Version: api.Version{Index: f.version}}, Spec: *f.settings.Copy(),
		RootCA: api.RootCA{JoinTokens: tokens}, Format: clusterformat.Newest, ClientCertificates: f.certificates,
	}
}

func (f *fake) GetCluster(context.Context, *api.GetClusterRequest) (*api.GetClusterResponse, error) {
	return &api.GetClusterResponse{Cluster: f.cluster()}, nil
}

func (f *fake) UpdateCluster(_ context.Context, r *api.UpdateClusterRequest) (*api.UpdateClusterResponse, error) {
	if f.conflict > 0 {
		f.conflict--
		f.version++
	}
	if f.version != r.ClusterVersion.GetIndex() {
		return nil, errkind.New(errkind.OutOfSequence, "changed meanwhile").On("cluster", r.ClusterID)
	}
	f.settings = *r.Spec.Copy()
	f.rotated = *cmp.Or(r.Rotation, &api.KeyRotation{})
	f.version++
	return &api.UpdateClusterResponse{Cluster: f.cluster()}, nil
}

func (f *fake) Compact(_ context.Context, r *holdfast.CompactRequest) (*holdfast.CompactResponse, error) {
	revision := r.Revision
	if revision == 0 {
		revision = present
	}
	if revision > present {
		return nil, &errkind.Error{
			Kind: errkind.OutOfRange, Seen: revision, Now: present, Msg: "future revision: the present one is lower",
		}
	}
	f.floor = max(f.floor, revision)
	return &holdfast.CompactResponse{Floor: f.floor}, nil
}

func (f *fake) Members(context.Context, *holdfast.MembersRequest) (*holdfast.MembersResponse, error) {
	return &holdfast.MembersResponse{Members: f.members}, nil
}

func (f *fake) IssueCertificate(_ context.Context, r *holdfast.IssueCertificateRequest) (*holdfast.IssueCertificateResponse, error) {
	return f.issue(r, nil)
}

// scopesServer issues certificates with a scope.
type scopesServer struct {
	holdfast.UnimplementedScopesServer
	f *fake
}

func (s scopesServer) IssueScopedCertificate(
	_ context.Context, r *holdfast.IssueScopedCertificateRequest,
) (*holdfast.IssueCertificateResponse, error) {
	return s.f.issue(&holdfast.IssueCertificateRequest{Name: r.Name, CSR: r.CSR, TTL: r.TTL}, r.Scope)
}

// issue lists the scope that was asked for, but does not put it into the certificate.
func (f *fake) issue(r *holdfast.IssueCertificateRequest, scope *api.ClientScope) (*holdfast.IssueCertificateResponse, error) {
	f.issued++
	root, err := ca.NewRoot(time.Now())
	if err != nil {
		return nil, err
	}
	ttl, err := types.DurationFromProto(r.TTL)
	if err != nil {
		return nil, err
	}
	f.certificates = append(f.certificates, &api.ClientCertificate{
		Serial: fmt.Sprintf("%04x", f.issued), Name: r.Name, ReadOnly: r.ReadOnly, Scope: scope, IssuedBy: "root",
		Expiry: &types.Timestamp{Seconds: clock().Add(ttl).Unix()},
	})
	chain, err := root.Issue(r.CSR, ca.Identity{Name: r.Name, Role: ca.Admin, Cluster: f.cluster().ID}, ca.Life(time.Now(), ttl))
	return &holdfast.IssueCertificateResponse{Certificate: chain, Roots: root.Certificate}, err
}

func (f *fake) Status(context.Context, *holdfast.StatusRequest) (*holdfast.StatusResponse, error) {
	leader := uint64(1)
	for _, m := range f.members {
		if m.Leader {
			leader = m.RaftID
		}
	}
	return &holdfast.StatusResponse{
		ClusterID: f.cluster().ID, Leader: leader, Term: 2, Revision: present, Floor: f.floor, Members: f.members,
		Format: clusterformat.Newest,
	}, nil
}
