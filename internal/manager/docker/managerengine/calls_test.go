package managerengine

import (
	"context"
	"testing"

	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/internal/ca"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/wire"
	"holdfast/manager/state/store/storetest"
)

func TestOnlySecondReadsOfEnginesSkipTheQuorum(t *testing.T) {
	type filters = api.ListTasksRequest_Filters
	one := []string{"a"}
	for _, tc := range []struct {
		role    ca.Role
		request any
		isLocal bool
	}{
		{call.ManagerEngine, &api.ListServiceStatusesRequest{}, true},
		{call.ManagerEngine, &api.ListTasksRequest{Filters: &filters{ServiceIDs: one}}, true},
		{call.ManagerEngine, &api.ListTasksRequest{Filters: &filters{NodeIDs: one}}, true},
		{call.ManagerEngine, &api.ListTasksRequest{Filters: &filters{Names: one}}, false},
		{call.ManagerEngine, &api.GetServiceRequest{ServiceID: "a"}, false},
		{call.ManagerEngine, &api.GetNodeRequest{NodeID: "a"}, false},
		{ca.Admin, &api.ListTasksRequest{Filters: &filters{ServiceIDs: one}}, false},
	} {
		ctx := call.WithCaller(t.Context(), call.Caller{Identity: ca.Identity{Role: tc.role}})
		calls := listWorld{store: storetest.New(t)}.withoutCaches().calls
		isLocal := must(calls.Unary(ctx, tc.request, &grpc.UnaryServerInfo{}, func(ctx context.Context, _ any) (any, error) {
			return must(wire.ParseFreshness(wire.Incoming(ctx, wire.Read))).Mode == wire.Local, nil
		}))

		if isLocal != tc.isLocal {
			t.Errorf("%s, %T{%[2]v}: local is %v, want %v", tc.role, tc.request, isLocal, tc.isLocal)
		}
	}
}
