package call_test

import (
	"context"
	"testing"

	"google.golang.org/grpc"

	"holdfast/internal/ca"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/wire"
)

// Whatever headers a worker sends, it stays a worker; and whatever a manager forwards, the caller has a name.
func FuzzHeaders(f *testing.F) {
	f.Add("7", "jane", "holdfast-admin", "c", "10.0.0.2", "3.x", "why", "min=3", false)
	f.Add("7", "%", "holdfast-local", "", "", ".", "%ZZ", "at=", true)
	f.Fuzz(func(t *testing.T, by, name, role, cluster, addr, id, message, read string, manager bool) {
		who := ca.Identity{Name: "n", Role: ca.Worker, Cluster: "c"}
		if manager {
			who.Role = ca.Manager
		}
		i := call.Interceptor{
			Methods: map[string]call.Method{"m": {Class: call.Writing, Callers: call.Anyone}}, Cluster: "c",
			Blocked: func(ca.Identity) error { return nil }, Leads: func() bool { return true },
			Position: func() (uint64, uint64) { return 1, 1 }, Calls: &call.Drain{},
		}
		ctx := with(t.Context(), who, wire.Forwarded, by, wire.CallerName, name, wire.CallerRole, role, wire.CallerCluster, cluster,
			wire.CallerAddr, addr, wire.RequestID, id, wire.Message, message, wire.Read, read)
		ctx = grpc.NewContextWithServerTransportStream(ctx, transport{})
		var got call.Caller
		_, err := i.Unary(ctx, request{}, &grpc.UnaryServerInfo{FullMethod: "m"}, func(ctx context.Context, _ any) (any, error) {
			got = call.CallerFrom(ctx)
			return nil, nil
		})
		if err == nil && (got.String() == "" || !manager && got.Identity != who) {
			t.Errorf("the caller is %+v", got)
		}
	})
}

// request is an empty request.
type request struct{}

func (request) Marshal() ([]byte, error) { return nil, nil }
