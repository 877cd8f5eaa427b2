package managerengine

import (
	"context"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/ca"
	"holdfast/internal/manager/server/call"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// An engine that has lost its leader follows the manager whose address the stand-in has, and keeps its state.
func TestStandIn(t *testing.T) {
	for name, c := range map[string]struct {
		addr       string
		isDockers  bool
		wantLeader uint64
	}{
		"at the address of the last leader": {addr: "m1:2377", wantLeader: 1},
		"at the address of another manager": {addr: "m2:2377", wantLeader: 2},
		"at an unknown address":             {addr: "other:2377"},
		"in a Docker swarm":                 {addr: "m1:2377", isDockers: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFed(t)
				f.lead(1)
				f.settles(1, 0)
				f.stop()
				f.create("second")
				e := f.engine
				for range 5 {
					must(e, e.node.Campaign())
				}
				if cluster := (&api.Cluster{ID: clusterID}); c.isDockers {
					e.store[keyOf(cluster)] = cluster
				}
				objects, before := maps.Clone(e.store), e.node.BasicStatus()

				const standIn = 9
				f.loop.ChangePeer(t, state.AddVoter, holdfast.Peer{RaftID: standIn, NodeID: "stand-in", Addr: c.addr})
				f.standsIn = true
				f.lead(standIn)
				time.Sleep(3 * heartbeat)
				f.stop()
				after := e.node.BasicStatus()
				if after.Lead != c.wantLeader {
					t.Errorf("the engine's leader is %d, want %d", after.Lead, c.wantLeader)
				}
				if !maps.Equal(e.store, objects) || after.GetTerm() != before.GetTerm() || after.GetCommit() != before.GetCommit() {
					t.Errorf("the engine's objects or its position have changed, from %v to %v", before, after)
				}
			})
		})
	}
}

// What the stand-in acknowledged would be lost if the hand-back were interrupted.
func TestStandInRefusesUsers(t *testing.T) {
	ctx := call.WithCaller(t.Context(), call.Caller{Identity: ca.Identity{Name: "engine", Role: call.ManagerEngine}})
	for method, want := range map[string]codes.Code{"Control/CreateConfig": codes.Unavailable, "Dispatcher/Heartbeat": codes.OK} {
		handled := false
		handle := func(context.Context, any) (any, error) {
			handled = true
			return &api.HeartbeatResponse{}, nil
		}
		calls := Calls{Store: storetest.NewLoop(t, store.Options{}).Store, Feeder: &Feeder{StandsIn: true}}
		_, err := calls.Unary(ctx, nil, &grpc.UnaryServerInfo{FullMethod: "/docker.swarmkit.v1." + method}, handle)
		if status.Code(err) != want || handled != (want == codes.OK) {
			t.Errorf("%s: got %v, and handled is %v; want %v", method, err, handled, want)
		}
	}
}
