package manager_test

import (
	"fmt"
	"os/user"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/id"
	"holdfast/internal/testsupport/inprocess"
	"holdfast/internal/testsupport/prereq"
	"holdfast/internal/wire"
	"holdfast/manager"
	"holdfast/manager/state/raft"
)

func serviceSpec(name string) *api.ServiceSpec { return inprocess.ServiceSpec(name) }

// Any manager accepts a write. A retry through another manager, or through its other listener, gets the first
// outcome, and a read from any manager shows it.
func TestAnyManagerServes(t *testing.T) {
	t.Parallel()
	managers := startThree(t, manager.Config{})
	request := wire.FormatRequestID(0, id.New())
	var made *api.Service
	for i, m := range managers {
		for target, conn := range map[string]*grpc.ClientConn{"remote": m.remote(t), "control": m.control(t)} {
			ctx := metadata.AppendToOutgoingContext(t.Context(), wire.RequestID, request)
			resp, err := api.NewControlClient(conn).CreateService(ctx, &api.CreateServiceRequest{Spec: serviceSpec("web")})
			if err != nil {
				t.Fatalf("through manager %d, %s: %v", i+1, target, err)
			}
			if made == nil {
				made = resp.Service
			}
			if resp.Service.ID != made.ID || resp.Service.Meta.Version.Index != made.Meta.Version.Index {
				t.Errorf("through manager %d, %s: %s at %v; the first outcome is %s at %v",
					i+1, target, resp.Service.ID, resp.Service.Meta.Version, made.ID, made.Meta.Version)
			}
		}
		got, err := api.NewControlClient(m.control(t)).GetService(t.Context(), &api.GetServiceRequest{ServiceID: made.ID})
		if err != nil || !got.Service.Equal(made) {
			t.Errorf("read from manager %d: %v, %v", i+1, got, err)
		}
		members, err := holdfast.NewClusterClient(m.remote(t)).Members(t.Context(), &holdfast.MembersRequest{})
		if err != nil || len(members.Members) != 3 {
			t.Fatalf("members from manager %d: %v, %v", i+1, members, err)
		}
		for _, member := range members.Members {
			if !member.Reachable {
				t.Errorf("manager %d says that %s cannot be reached", i+1, member.Hostname)
			}
		}
	}
	ctx := metadata.AppendToOutgoingContext(t.Context(), wire.RequestID, request)
	_, err := api.NewControlClient(managers[1].remote(t)).CreateService(ctx, &api.CreateServiceRequest{Spec: serviceSpec("other")})
	if !errkind.Is(errkind.FromStatus(err), errkind.Invalid) {
		t.Errorf("a request ID that another request has used: %v", err)
	}
}

// The history names who made a change, whichever manager was called: the local user on the control socket, and the owner
// of the certificate on the other listener. A user cannot pretend to be another one.
func TestHistoryNamesCaller(t *testing.T) {
	t.Parallel()
	self, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	for i, m := range startThree(t, manager.Config{}) {
		for want, conn := range map[string]*grpc.ClientConn{self.Username: m.control(t), "jane": m.remote(t)} {
			meta := []string{wire.CallerName, "mallory", wire.CallerRole, string(ca.Admin)}
			if i == 0 && want == self.Username { // the leader; a follower refuses calls that were already forwarded
				meta = append(meta, wire.Forwarded, "7")
			}
			resp, err := api.NewControlClient(conn).CreateService(metadata.AppendToOutgoingContext(t.Context(), meta...),
				&api.CreateServiceRequest{Spec: serviceSpec(fmt.Sprintf("s%d-%s", i, want))})
			if err != nil {
				t.Fatalf("%s: %v", want, err)
			}
			history, err := holdfast.NewObjectsClient(conn).History(t.Context(), &holdfast.HistoryRequest{
				Kind: holdfast.Kind_KIND_SERVICE, ID: resp.Service.ID,
			})
			if err != nil || len(history.Versions) != 1 || history.Versions[0].Actor != want {
				t.Errorf("%v, %v; want %s", history, err, want)
			}
		}
	}
}

func TestRequestsAreBounded(t *testing.T) {
	m := startThree(t, manager.Config{})[0]
	control := api.NewControlClient(m.remote(t))
	spec := serviceSpec("big")
	spec.Annotations.Labels = map[string]string{"x": strings.Repeat("x", 5<<20)}
	_, err := control.CreateService(t.Context(), &api.CreateServiceRequest{Spec: spec})
	if err := errkind.FromStatus(err); !errkind.Is(err, errkind.Limit) || !strings.Contains(err.Error(), "4 MiB") {
		t.Errorf("a request of 5 MiB: %v", err)
	}
	for header, bad := range map[string]string{
		wire.RequestID: "7", wire.Read: "stale", wire.Message: strings.Repeat("m", 2000),
	} {
		ctx := metadata.AppendToOutgoingContext(t.Context(), header, bad)
		var err error
		if header == wire.Read {
			_, err = control.ListServices(ctx, &api.ListServicesRequest{})
		} else {
			_, err = control.CreateService(ctx, &api.CreateServiceRequest{Spec: serviceSpec("web")})
		}
		if err := errkind.FromStatus(err); !errkind.Is(err, errkind.Invalid) || !strings.Contains(err.Error(), header) {
			t.Errorf("%s %q: %v", header, bad, err)
		}
	}
}

const electionTimeout = raft.DefaultElectionTicks * raft.DefaultTick

// eventually waits until ok returns true, and fails the test if it does not within a minute.
func eventually(t *testing.T, ok func() bool) {
	t.Helper()
	inprocess.Eventually(t, ok)
}

// An idle cluster writes nothing.
func TestIdleClusterIsStill(t *testing.T) {
	prereq.Long(t)
	managers := startThree(t, manager.Config{})
	conn := managers[0].remote(t)
	cluster := holdfast.NewClusterClient(conn)
	settled := func() uint64 {
		nodes, err := api.NewControlClient(conn).ListNodes(t.Context(), &api.ListNodesRequest{})
		if err != nil {
			t.Fatal(err)
		}
		reachable := 0
		for _, n := range nodes.Nodes {
			moved := n.ManagerStatus.GetAddr() == firstAddr // the first manager has not reported its address yet
			if !moved && n.ManagerStatus.GetReachability() == api.RaftMemberStatus_REACHABLE {
				reachable++
			}
		}
		if reachable < 3 {
			return 0
		}
		st, err := cluster.Status(t.Context(), &holdfast.StatusRequest{})
		if err != nil {
			t.Fatal(err)
		}
		return st.Revision
	}
	var first uint64
	eventually(t, func() bool { first = settled(); return first > 0 })
	began := time.Now()
	eventually(t, func() bool { return time.Since(began) > 3*electionTimeout })
	if now := settled(); now != first {
		t.Errorf("revision %d became %d", first, now)
	}
}

// Every method that is served is listed, with who may call it, and no other one is.
func TestEveryMethodIsListed(t *testing.T) {
	t.Parallel()
	m := startThree(t, manager.Config{})[0]
	served := map[string]bool{}
	for _, s := range m.Services() {
		for name, info := range s.GetServiceInfo() {
			for _, method := range info.Methods {
				served[fmt.Sprintf("/%s/%s", name, method.Name)] = true
			}
		}
	}
	listed := manager.Methods()
	for method := range served {
		if m := listed[method]; m.Class == call.Denied || m.Callers == 0 {
			t.Errorf("%s is served, and nobody may call it", method)
		}
	}
	for method := range listed {
		if !served[method] {
			t.Errorf("%s is listed and not served", method)
		}
	}
}

// Every reply names the cluster. A call that expects another cluster is refused before anything is done.
func TestClustersAreNotMixed(t *testing.T) {
	t.Parallel()
	m := startThree(t, manager.Config{})[1]
	control := api.NewControlClient(m.remote(t))
	var first, failed metadata.MD
	if _, err := control.ListServices(t.Context(), &api.ListServicesRequest{}, grpc.Trailer(&first)); err != nil {
		t.Fatal(err)
	}
	clusters, err := control.ListClusters(t.Context(), &api.ListClustersRequest{})
	if err != nil || !slices.Equal(first.Get(wire.Cluster), []string{clusters.Clusters[0].ID}) {
		t.Errorf("a reply names the cluster %v, %v", first.Get(wire.Cluster), err)
	}
	if _, err := control.CreateService(t.Context(), &api.CreateServiceRequest{Spec: serviceSpec("web")}); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		id   string
		kind errkind.Kind
	}{{clusters.Clusters[0].ID, errkind.Exists}, {id.New(), errkind.Refused}} {
		ctx := metadata.AppendToOutgoingContext(t.Context(), wire.Cluster, c.id)
		_, err := control.CreateService(ctx, &api.CreateServiceRequest{Spec: serviceSpec("web")}, grpc.Trailer(&failed))
		if !errkind.Is(errkind.FromStatus(err), c.kind) || len(failed.Get(wire.Cluster)) != 1 {
			t.Errorf("for cluster %s: %v, trailer %v", c.id, err, failed)
		}
	}
}
