package manager_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/id"
	"holdfast/internal/model/scope"
	"holdfast/internal/wire"
	"holdfast/manager"
)

// as returns a connection through the network with a certificate.
func (r running) as(t testing.TB, b ca.Bundle) *grpc.ClientConn {
	t.Helper()
	keys := ca.NewKeychain(time.Now)
	if err := keys.Replace(b); err != nil {
		t.Fatal(err)
	}
	return dial(t, r.ready.Remote, keys.Client())
}

// managerEngine returns the ID of a new node of an engine that has joined with the token for managers.
func (r running) managerEngine(t *testing.T) string {
	t.Helper()
	eventually(t, func() bool { return r.Cluster() != nil })
	return must(api.NewNodeCAClient(r.control(t)).IssueNodeCertificate(t.Context(), &api.IssueNodeCertificateRequest{
		Token: r.Cluster().RootCA.JoinTokens.Manager, CSR: must(ca.Request(must(r.Issue("e", ca.Worker)).Key)),
	})).NodeID
}

// TestAccess calls every method of both listeners as everybody, and compares who may call it with testdata/access.txt.
// With UPDATE_SCRIPTS=1 it writes that file.
func TestAccess(t *testing.T) {
	m := start(t, filepath.Join(t.TempDir(), "m"), manager.Config{})
	type caller struct {
		name string
		conn *grpc.ClientConn
	}
	callers := []caller{{"local", m.control(t)}}
	for _, role := range []ca.Role{ca.Admin, ca.Viewer, ca.Manager, ca.Worker} {
		b, err := m.Issue(id.New(), role)
		if err != nil {
			t.Fatal(err)
		}
		callers = append(callers, caller{string(role[strings.IndexByte(string(role), '-')+1:]), m.as(t, b)})
	}
	callers = append(callers, caller{"program", m.as(t, m.scoped(t, "app", programScope()))},
		caller{"deployer", m.as(t, m.scoped(t, "ci", deployerScope()))})
	callers = append(callers, caller{"engine", m.as(t, must(m.Issue(m.managerEngine(t), ca.Manager)))}, caller{name: "stranger"})
	stranger := &callers[len(callers)-1]

	var methods []string
	served := make([]map[string]bool, 2) // by the control socket, and by the remote listener
	for i, s := range m.Services() {
		served[i] = map[string]bool{}
		for service, info := range s.GetServiceInfo() {
			for _, method := range info.Methods {
				name := fmt.Sprintf("%s/%s", service, method.Name)
				served[i][name] = true
				methods = append(methods, name)
			}
		}
	}
	slices.Sort(methods)
	header := []string{"METHOD"}
	for _, c := range callers {
		header = append(header, c.name)
	}
	lines := []string{strings.Join(header, "\t")}
	for n, method := range slices.Compact(methods) {
		if n%50 == 0 { // a stranger's connection is closed after many refusals
			stranger.conn = dial(t, m.ready.Remote, ca.FirstContact())
		}
		line := method
		for i, c := range callers {
			answer := "\t-"
			if served[min(i, 1)][method] && mayCall(t, c.conn, method) {
				answer = "\tyes"
			}
			line += answer
		}
		lines = append(lines, line)
	}
	var table strings.Builder
	w := tabwriter.NewWriter(&table, 0, 0, 2, ' ', 0)
	_, err := fmt.Fprintln(w, strings.Join(lines, "\n"))
	if err := errors.Join(err, w.Flush()); err != nil {
		t.Fatal(err)
	}
	const file = "testdata/access.txt"
	if os.Getenv("UPDATE_SCRIPTS") != "" {
		if err := os.WriteFile(file, []byte(table.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(file); err != nil || table.String() != string(want) {
		t.Errorf("%s differs, %v; who may call is now:\n%s", file, err, table.String())
	}
}

// mayCall reports whether a method may be called. It expects another cluster, so that nothing is done.
func mayCall(t *testing.T, conn *grpc.ClientConn, method string, headers ...string) bool {
	t.Helper()
	ctx, cancel := context.WithCancel(metadata.AppendToOutgoingContext(t.Context(), append(headers, wire.Cluster, "another")...))
	defer cancel()
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, "/"+method)
	if err == nil {
		if err = errors.Join(stream.SendMsg(&api.HealthCheckRequest{}), stream.CloseSend()); err == nil || errors.Is(err, io.EOF) {
			err = stream.RecvMsg(&api.HealthCheckResponse{})
		}
	}
	switch err := errkind.FromStatus(err); {
	case errkind.Is(err, errkind.Refused):
		return true
	case !errkind.Is(err, errkind.NotAllowed):
		t.Errorf("%s: got %v", method, err)
	}
	return false
}

// TestAccessTakenAway calls every method with certificates that are no longer accepted: directly, through a manager, and for others.
func TestAccessTakenAway(t *testing.T) {
	t.Parallel()
	managers := startThree(t, manager.Config{})
	m, ctx := managers[0], t.Context()
	local := m.control(t)
	control, cluster := api.NewControlClient(local), holdfast.NewClusterClient(local)
	demoted, removed := managers[1].ready.NodeID, managers[2].ready.NodeID
	for _, p := range must(cluster.Members(ctx, &holdfast.MembersRequest{})).Members {
		if p.NodeID != m.ready.NodeID {
			must(cluster.RemoveMember(ctx, &holdfast.RemoveMemberRequest{RaftID: p.RaftID}))
		}
	}
	worker := must(api.NewNodeCAClient(local).IssueNodeCertificate(ctx, &api.IssueNodeCertificateRequest{
		Token: m.Cluster().RootCA.JoinTokens.Worker, CSR: must(ca.Request(must(m.Issue("w", ca.Worker)).Key)),
	})).NodeID
	engine, formerEngine, removedEngine := m.managerEngine(t), m.managerEngine(t), m.managerEngine(t)
	for _, node := range []string{formerEngine, removedEngine} {
		n := must(control.GetNode(ctx, &api.GetNodeRequest{NodeID: node})).Node
		n.Spec.DesiredRole = api.NodeRole_WORKER
		must(control.UpdateNode(ctx, &api.UpdateNodeRequest{NodeID: node, NodeVersion: &n.Meta.Version, Spec: &n.Spec}))
	}
	for _, node := range []string{removed, worker, removedEngine} {
		must(control.RemoveNode(ctx, &api.RemoveNodeRequest{NodeID: node, Force: true}))
	}
	revokedScope := m.scoped(t, "eve", deployerScope())
	must(holdfast.NewAccessClient(local).RevokeCertificate(ctx, &holdfast.RevokeCertificateRequest{NameOrSerial: "eve", Unlisted: true}))
	eventually(t, func() bool { return m.Cluster().BlacklistedCertificates[demoted] != nil })

	as := func(name string, role ca.Role) *grpc.ClientConn { return m.as(t, must(m.Issue(name, role))) }
	inNameOf := func(name string, role ca.Role, life time.Duration) []string {
		return []string{
			wire.Forwarded, "7", wire.CallerName, name, wire.CallerRole, string(role), wire.CallerCluster, m.Cluster().ID,
			wire.CallerProof, fmt.Sprintf("01/%d//", time.Now().Add(life).Unix()),
		}
	}
	// Removed nodes still reach these services, which have their own checks: a manager must learn of its removal, and an engine must
	// get an empty list of tasks. Once its node is gone, a manager's certificate may be of either.
	raft, dispatcher := []string{"holdfast.v1.Raft/"}, []string{
		"docker.swarmkit.v1.Dispatcher/", "docker.swarmkit.v1.LogBroker/Listen",
		"docker.swarmkit.v1.Raft/ProcessRaftMessage", "docker.swarmkit.v1.Raft/StreamRaftMessage",
	}
	either := slices.Concat(raft, dispatcher)
	var forWorkers []string
	for name, method := range manager.Methods() {
		if method.Callers&call.Workers != 0 {
			forWorkers = append(forWorkers, name[1:])
		}
	}
	passedOn := func(name string, role ca.Role) []string { // as an engine says it
		return []string{wire.CallerForwarded, "true", wire.CallerName, name, wire.CallerRole, string(role), wire.CallerCluster, m.Cluster().ID}
	}
	scopePassedOn := append(passedOn("ci", ca.Scoped), wire.CallerScope, must(scope.Encode(deployerScope())))
	member := as(m.ready.NodeID, ca.Manager)
	for name, c := range map[string]struct {
		conn    *grpc.ClientConn
		headers []string
		passes  []string // beginnings of methods
	}{
		"removed manager":               {as(removed, ca.Manager), nil, either},
		"demoted manager":               {as(demoted, ca.Manager), nil, raft},
		"removed worker":                {as(worker, ca.Worker), nil, dispatcher},
		"demoted engine":                {as(formerEngine, ca.Manager), nil, forWorkers},
		"demoted engine, for an admin":  {as(formerEngine, ca.Manager), inNameOf("jane", ca.Admin, time.Hour), forWorkers},
		"for a demoted engine":          {member, inNameOf(formerEngine, ca.Manager, time.Hour), forWorkers},
		"removed engine":                {as(removedEngine, ca.Manager), nil, either},
		"removed engine, for a worker":  {as(removedEngine, ca.Manager), passedOn(id.New(), ca.Worker), raft},
		"engine, for an admin":          {as(engine, ca.Manager), passedOn("jane", ca.Admin), nil},
		"engine, for a manager":         {as(engine, ca.Manager), passedOn(m.ready.NodeID, ca.Manager), nil},
		"engine, for a removed worker":  {as(engine, ca.Manager), passedOn(worker, ca.Worker), dispatcher},
		"revoked admin":                 {as("eve", ca.Admin), nil, nil},
		"revoked scope":                 {m.as(t, revokedScope), nil, nil},
		"without its scope":             {as("app", ca.Scoped), nil, nil},
		"for a user without its scope":  {member, inNameOf("app", ca.Scoped, time.Hour), nil},
		"engine, for a scope":           {as(engine, ca.Manager), scopePassedOn, nil},
		"revoked viewer":                {as("eve", ca.Viewer), nil, nil},
		"removed manager, for a worker": {as(removed, ca.Manager), inNameOf(id.New(), ca.Worker, time.Hour), nil},
		"demoted manager, for a worker": {as(demoted, ca.Manager), inNameOf(id.New(), ca.Worker, time.Hour), nil},
		"demoted manager, for an admin": {as(demoted, ca.Manager), inNameOf("jane", ca.Admin, time.Hour), nil},
		"for a removed manager":         {member, inNameOf(removed, ca.Manager, time.Hour), raft},
		"for a removed worker":          {member, inNameOf(worker, ca.Worker, time.Hour), dispatcher},
		"for a revoked admin":           {member, inNameOf("eve", ca.Admin, time.Hour), nil},
		"for an expired admin":          {member, inNameOf("jane", ca.Admin, -time.Hour), nil},
		"for an expired worker":         {member, inNameOf(id.New(), ca.Worker, -time.Hour), nil},
		"for an expired manager":        {member, inNameOf(m.ready.NodeID, ca.Manager, -time.Hour), nil},
	} {
		for method := range manager.Methods() {
			method = method[1:]
			want := slices.ContainsFunc(c.passes, func(prefix string) bool { return strings.HasPrefix(method, prefix) })
			if got := mayCall(t, c.conn, method, c.headers...); got != want {
				t.Errorf("%s may call %s: %v", name, method, got)
			}
		}
	}
}
