package clusterapi_test

import (
	"context"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/handlers/clusterapi"
	"holdfast/internal/manager/server/call"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

const joiningID = "joining"

// loopNode is a leader that commits each membership change at once.
type loopNode struct {
	clusterapi.Node

	t       *testing.T
	loop    *storetest.Loop
	removes bool // a member is removed as soon as it was added
}

func (loopNode) ReadIndex(context.Context) error { return nil }

func (loopNode) Leader() uint64 { return 1 }

func (n loopNode) Change(_ context.Context, change state.ChangeType, peer holdfast.Peer) error {
	n.loop.ChangePeer(n.t, change, peer)
	if n.removes {
		n.loop.ChangePeer(n.t, state.RemovePeer, peer)
	}
	return nil
}

// newMembership creates a cluster in the node's store. It sets no clock, like a program that was written for an earlier release.
func newMembership(t *testing.T, node loopNode) *clusterapi.Membership {
	t.Helper()
	root, err := ca.NewRoot(time.Now())
	if err != nil {
		t.Fatal(err)
	}

	s := node.loop.Store
	if _, err := s.Update(t.Context(), func(tx *store.Tx) error {
		_, err := store.Clusters.Create(tx, &api.Cluster{
			ID:     "cluster",
			Spec:   api.ClusterSpec{Annotations: api.Annotations{Name: "default"}},
			RootCA: api.RootCA{CACert: root.Certificate, CAKey: root.Key},
		})
		return err
	}); err != nil {
		t.Fatal(err)
	}

	return clusterapi.NewMembership(clusterapi.Config{
		Node: node, Store: s, ClusterID: "cluster", Clock: time.Now,
		RandomID: func() uint64 { return 2 },
		Hello: func(context.Context, string) (*holdfast.HelloResponse, error) {
			return &holdfast.HelloResponse{NodeID: joiningID, Format: s.Status().Format}, nil
		},
	})
}

func TestJoinRecordsTheKey(t *testing.T) {
	_, request, err := ca.NewRequest()
	if err != nil {
		t.Fatal(err)
	}

	type outcome struct{ invalid, hasMember, hasNode, hasKey bool }
	for name, c := range map[string]struct {
		request []byte
		removed bool
		want    outcome
	}{
		"a valid request":           {request: request, want: outcome{hasMember: true, hasNode: true, hasKey: true}},
		"an earlier release":        {want: outcome{hasMember: true, hasNode: true}},
		"a malformed request":       {request: request[:len(request)/2], want: outcome{invalid: true}},
		"a removal during the join": {request: request, removed: true},
	} {
		t.Run(name, func(t *testing.T) {
			loop := storetest.NewLoop(t, store.Options{})
			m := newMembership(t, loopNode{t: t, loop: loop, removes: c.removed})

			ctx := call.WithCaller(t.Context(), call.Caller{Identity: ca.Identity{Name: joiningID, Role: ca.Manager}})
			_, err := m.Join(ctx, &api.JoinRequest{Addr: "127.0.0.1:4242", Hostname: "second", CSR: c.request})
			got := outcome{invalid: errkind.Is(err, errkind.Invalid)}
			if err != nil && !got.invalid {
				t.Fatal(err)
			}

			for _, p := range loop.Store.Applied().Peers {
				got.hasMember = got.hasMember || p.NodeID == joiningID
			}
			if n := store.Nodes.Get(loop.Store.Root(), joiningID); n != nil {
				certificate, err := ca.Describe(n.Certificate.Certificate)
				got.hasNode, got.hasKey = true, err == nil && certificate.HasKeyOf(request)
			}
			if got != c.want {
				t.Errorf("got %+v, want %+v", got, c.want)
			}
		})
	}
}
