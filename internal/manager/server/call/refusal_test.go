package call_test

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/server/access"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/wire"
)

// recorder keeps the trailers of a call.
type recorder struct {
	grpc.ServerTransportStream
	trailer metadata.MD
}

func (r *recorder) SetTrailer(md metadata.MD) error {
	r.trailer = md
	return nil
}

// callAs makes a call at the manager n1, and returns its trailers and its error.
func callAs(ctx context.Context, role ca.Role, method string, hasLeader bool, headers ...string) (metadata.MD, error) {
	i := call.Interceptor{
		Methods: access.Methods(), Cluster: "c", NodeID: "n1", Calls: &call.Drain{}, Blocked: func(ca.Identity) error { return nil },
		Leads: func() bool { return true }, HasLeader: func() bool { return hasLeader }, Position: func() (uint64, uint64) { return 1, 1 },
	}
	var r recorder
	ctx = grpc.NewContextWithServerTransportStream(with(ctx, ca.Identity{Name: "ro", Role: role, Cluster: "c"}, headers...), &r)
	_, err := i.Unary(ctx, nil, &grpc.UnaryServerInfo{FullMethod: method}, func(context.Context, any) (any, error) { return "reply", nil })
	return r.trailer, errkind.FromStatus(err)
}

func TestRefusalSaysWhatMayNotBeDone(t *testing.T) {
	const readOnly = "use a certificate that was created without --read-only"
	for _, c := range []struct {
		role               ca.Role
		method, want, hint string
	}{
		{
			ca.Viewer, holdfast.Objects_Txn_FullMethodName,
			"ro may not create, change or remove objects, because its certificate is read-only", readOnly,
		},
		{ca.Viewer, api.Control_UpdateService_FullMethodName, "ro may not update services, because its certificate is read-only", readOnly},
		{ca.Viewer, holdfast.Workers_Report_FullMethodName, "ro may not make this request, because its role is holdfast-viewer", ""},
		{
			ca.Worker, api.Control_ListNodes_FullMethodName, "ro may not read nodes, because its role is swarm-worker",
			"use an admin's certificate, or run ctl on a manager",
		},
	} {
		_, err := callAs(t.Context(), c.role, c.method, true)
		if !errkind.Is(err, errkind.NotAllowed) || err.Error() != c.want || errkind.Hint(err) != c.hint {
			t.Errorf("%s: got %v with the hint %q, want %s with %q", c.method, err, errkind.Hint(err), c.want, c.hint)
		}
	}
}

// Whatever an admin may do and a viewer may not has a description.
func TestEveryRefusalOfAViewerIsPlain(t *testing.T) {
	methods, vague := access.Methods(), regexp.MustCompile(`this request|[A-Z/]`)
	for _, name := range slices.Sorted(maps.Keys(methods)) {
		if callers := methods[name].Callers; callers&call.Admins == 0 || callers&call.Viewers != 0 {
			continue
		}
		if _, err := callAs(t.Context(), ca.Viewer, name, true); err == nil || vague.MatchString(err.Error()) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestLocalReadDescribesItsManager(t *testing.T) {
	for name, c := range map[string]struct {
		mode        string
		hasLeader   bool
		node, stale []string
	}{
		"a local read with a leader":    {"local", true, []string{"n1"}, nil},
		"a local read without a leader": {"local", false, []string{"n1"}, []string{"true"}},
		"a read of a past revision":     {"at=1", false, nil, nil},
	} {
		trailer, err := callAs(t.Context(), ca.Admin, api.Control_ListNodes_FullMethodName, c.hasLeader, wire.Read, c.mode)
		if err != nil || !slices.Equal(trailer.Get(wire.Node), c.node) || !slices.Equal(trailer.Get(wire.Stale), c.stale) {
			t.Errorf("%s: got the trailer %v and the error %v", name, trailer, err)
		}
	}
}
