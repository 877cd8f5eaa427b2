package managerengine

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/internal/ca"
	"holdfast/internal/manager/server/call"
	"holdfast/manager/state/store"
)

// The node "own" is demoted. The other manager engine is the one that newFed has made.
func TestLastWorkingEngineIsNotDemoted(t *testing.T) {
	const ready, down, never = api.NodeStatus_READY, api.NodeStatus_DOWN, time.Hour
	for name, c := range map[string]struct {
		caller       string
		other        api.NodeStatus_State
		worksAfter   time.Duration // counted from the call
		hasJustLeft  bool
		isLastEngine bool
	}{
		"the other engine works":             {caller: "own", other: ready},
		"the other engine was just made":     {caller: "own", other: ready, worksAfter: 2 * time.Second},
		"the other engine is the caller":     {caller: "engine", other: ready, worksAfter: never},
		"the other engine is down":           {caller: "own", other: down, worksAfter: never, isLastEngine: true},
		"the other engine takes no feed":     {caller: "own", other: ready, worksAfter: never, isLastEngine: true},
		"the other engine has left just now": {caller: "own", other: ready, hasJustLeft: true, isLastEngine: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFed(t)
				f.write(func(tx *store.Tx) {
					other := store.Nodes.Get(tx, "engine").Copy()
					other.Status.State = c.other
					must(store.Nodes.Update(tx, other))
					must(store.Nodes.Create(tx, &api.Node{ID: "own", Role: api.NodeRole_MANAGER, ManagerEngine: &api.ManagerEngine{}}))
				})
				var hasLeft atomic.Bool
				f.isAbsent = func(string) bool { return hasLeft.Load() }
				f.engine.stuck = c.worksAfter > 0
				f.lead(1)
				time.Sleep(time.Minute)
				hasLeft.Store(c.hasJustLeft)
				defer time.AfterFunc(c.worksAfter, func() { f.engine.with(func() { f.engine.stuck = false }) }).Stop()

				demoted := false
				ctx := call.WithCaller(t.Context(), call.Caller{Identity: ca.Identity{Name: c.caller, Role: call.ManagerEngine}})
				request := &api.UpdateNodeRequest{NodeID: "own", Spec: &api.NodeSpec{DesiredRole: api.NodeRole_WORKER}}
				calls := Calls{Store: f.loop.Store, ClusterID: clusterID, Feeder: f.feeder}
				_, err := calls.Unary(ctx, request, &grpc.UnaryServerInfo{}, func(context.Context, any) (any, error) {
					demoted = true
					return &api.UpdateNodeResponse{}, nil
				})
				isRefused := err != nil && strings.Contains(err.Error(), "desc = attempting to demote the last manager of the swarm")
				if isRefused != c.isLastEngine || demoted == c.isLastEngine {
					t.Errorf("demoted: %v, with the error %v", demoted, err)
				}
			})
		})
	}
}
