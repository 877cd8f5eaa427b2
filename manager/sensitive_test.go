package manager_test

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire"
	"holdfast/manager"
)

// must returns a value, for calls that set a test up.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// plantMarkers puts something into each sensitive field, twice where there is a history. It returns the values by the names of the fields.
func plantMarkers(t *testing.T, m running) map[string][]byte {
	t.Helper()
	ctx, conn, markers := t.Context(), m.control(t), map[string][]byte{}
	mark := func(field string) []byte {
		markers[field] = []byte("marker-of-" + field)
		return markers[field]
	}
	control := api.NewControlClient(conn)
	must(control.CreateSecret(ctx, &api.CreateSecretRequest{
		Spec: &api.SecretSpec{Annotations: api.Annotations{Name: "s"}, Data: mark("secret")},
	}))
	must(control.CreateConfig(ctx, &api.CreateConfigRequest{
		Spec: &api.ConfigSpec{Annotations: api.Annotations{Name: "c"}, Data: mark("config")},
	}))
	spec := serviceSpec("web")
	spec.Task.GetContainer().PullOptions = &api.ContainerSpec_PullOptions{RegistryAuth: string(mark("earlier-login"))}
	s := must(control.CreateService(ctx, &api.CreateServiceRequest{Spec: spec})).Service
	spec.Task.GetContainer().Image, spec.Task.GetContainer().PullOptions.RegistryAuth = "nginx:2", string(mark("login"))
	must(control.UpdateService(ctx, &api.UpdateServiceRequest{ServiceID: s.ID, ServiceVersion: &s.Meta.Version, Spec: spec}))
	inline := string(mark("inline-config"))
	must(holdfast.NewStacksClient(conn).Deploy(ctx, &holdfast.DeployRequest{
		Name: "app", Compose: "x-data: &d " + inline + "\nconfigs: {conf: {content: *d}}\n",
		Configs: []api.ConfigSpec{{Annotations: api.Annotations{Name: "app_conf"}, Data: []byte(inline)}},
	}))
	c := m.Cluster()
	must(api.NewNodeCAClient(conn).IssueNodeCertificate(ctx, &api.IssueNodeCertificateRequest{ // a rotation waits for this node
		Token: c.RootCA.JoinTokens.Worker, CSR: must(ca.Request(must(m.Issue("w", ca.Worker)).Key)),
	}))
	markers["earlier token"] = []byte(c.RootCA.JoinTokens.Manager)
	changeCluster(t, conn, nil, func(s *api.ClusterSpec) { s.EncryptionConfig.AutoLockManagers, s.Controllers = true, true })
	must(api.NewCAClient(conn).GetUnlockKey(ctx, &api.GetUnlockKeyRequest{}))
	eventually(t, func() bool { return m.Cluster().UnshownUnlockKey == nil })
	changeCluster(t, conn, &api.KeyRotation{ManagerJoinToken: true, ManagerUnlockKey: true}, func(s *api.ClusterSpec) {
		s.CAConfig.ForceRotate = 1
		s.AcceptancePolicy.Policies = []*api.AcceptancePolicy_RoleAdmissionPolicy{{
			Secret: &api.AcceptancePolicy_RoleAdmissionPolicy_Secret{Alg: "bcrypt", Data: mark("password-hash")},
		}}
	})
	eventually(t, func() bool { return len(must(control.ListTasks(ctx, &api.ListTasksRequest{})).Tasks) > 0 })
	c = m.Cluster()
	markers["root key"], markers["next root key"] = c.RootCA.CAKey, c.RootCA.RootRotation.CAKey
	markers["manager token"], markers["worker token"] = []byte(c.RootCA.JoinTokens.Manager), []byte(c.RootCA.JoinTokens.Worker)
	markers["unlock key"], markers["former unlock key"] = c.UnlockKeys[0].Key, c.UnshownUnlockKey.Former
	markers["network key"] = c.NetworkBootstrapKeys[0].Key
	return markers
}

// changeCluster updates the cluster object, which the leader changes too.
func changeCluster(t *testing.T, conn grpc.ClientConnInterface, rotation *api.KeyRotation, edit func(*api.ClusterSpec)) {
	t.Helper()
	control := api.NewControlClient(conn)
	eventually(t, func() bool {
		c := must(control.ListClusters(t.Context(), &api.ListClustersRequest{})).Clusters[0]
		edit(&c.Spec)
		_, err := control.UpdateCluster(t.Context(), &api.UpdateClusterRequest{
			ClusterID: c.ID, ClusterVersion: &c.Meta.Version, Spec: &c.Spec, Rotation: rotation,
		})
		if err := errkind.FromStatus(err); err != nil && !errkind.Is(err, errkind.OutOfSequence) {
			t.Fatal(err)
		}
		return err == nil
	})
}

type encodable interface{ Marshal() ([]byte, error) }

// readEverything returns the replies of all ways to read objects, by a name of the way.
func readEverything(t *testing.T, conn *grpc.ClientConn) map[string]encodable {
	t.Helper()
	ctx, objects, control, stacks := t.Context(), holdfast.NewObjectsClient(conn), api.NewControlClient(conn), holdfast.NewStacksClient(conn)
	got := map[string]encodable{
		"clusters": must(control.ListClusters(ctx, &api.ListClustersRequest{})),
		"configs":  must(control.ListConfigs(ctx, &api.ListConfigsRequest{})),
		"secrets":  must(control.ListSecrets(ctx, &api.ListSecretsRequest{})),
		"services": must(control.ListServices(ctx, &api.ListServicesRequest{})),
		"tasks":    must(control.ListTasks(ctx, &api.ListTasksRequest{})),
		"release":  must(stacks.GetRelease(ctx, &holdfast.GetReleaseRequest{Name: "app"})),
		"releases": must(stacks.History(ctx, &holdfast.StackHistoryRequest{Name: "app"})),
	}
	for _, k := range kinds.All() {
		list := holdfast.ListRequest{Kind: k.Number}
		all := must(objects.List(ctx, &list))
		got["list "+k.Noun] = all
		got["read "+k.Noun] = must(objects.Read(ctx, &holdfast.ReadRequest{
			Operations: []*holdfast.ReadOperation{{Op: &holdfast.ReadOperation_List{List: &list}}},
		}))
		for _, o := range all.Objects {
			id := o.Value().GetID()
			got["get "+id] = must(objects.Get(ctx, &holdfast.GetRequest{Kind: k.Number, ID: id}))
			got["history "+id] = must(objects.History(ctx, &holdfast.HistoryRequest{Kind: k.Number, ID: id, Fields: true}))
		}
	}
	got["diff"] = must(objects.Diff(ctx, &holdfast.DiffRequest{From: 1}))
	stream := must(holdfast.NewWatchClient(conn).Watch(ctx))
	if err := stream.Send(&holdfast.WatchRequest{Request: &holdfast.WatchRequest_Create{Create: &holdfast.CreateWatcher{
		Start: &holdfast.CreateWatcher_From{From: 1}, Previous: true,
	}}}); err != nil {
		t.Fatal(err)
	}
	for i, r := 0, must(stream.Recv()); r.GetSynced() == nil; i, r = i+1, must(stream.Recv()) {
		got[fmt.Sprint("event ", i)] = r
	}
	return got
}

// found returns the markers in replies, as they are or in the encodings that a rendering would use.
func found(replies map[string]encodable, markers map[string][]byte) (fields []string) {
	var all []byte
	for _, r := range replies {
		all = append(all, must(r.Marshal())...)
	}
	for field, value := range markers {
		forms := []string{string(value), base64.RawStdEncoding.EncodeToString(value), hex.EncodeToString(value)}
		if slices.ContainsFunc(forms, func(form string) bool { return bytes.Contains(all, []byte(form)) }) {
			fields = append(fields, field)
		}
	}
	slices.Sort(fields)
	return fields
}

// A viewer gets nothing from any sensitive field, and all else that an admin gets.
func TestSensitiveFields(t *testing.T) {
	t.Parallel()
	m := start(t, filepath.Join(t.TempDir(), "m"), manager.Config{})
	markers := plantMarkers(t, m)
	admin, viewer := m.control(t), m.as(t, must(m.Issue("joe", ca.Viewer)))
	if got := found(readEverything(t, viewer), markers); len(got) > 0 {
		t.Errorf("a viewer gets: %q", got)
	}
	want := []string{"config", "earlier token", "inline-config", "manager token", "password-hash", "worker token"}
	if got := found(readEverything(t, admin), markers); !slices.Equal(got, want) {
		t.Errorf("an admin gets %q, want %q", got, want)
	}
	for _, k := range kinds.All() {
		whole := must(holdfast.NewObjectsClient(admin).List(t.Context(), &holdfast.ListRequest{Kind: k.Number}))
		then := metadata.AppendToOutgoingContext(t.Context(), wire.Read, wire.Freshness{Mode: wire.At, Revision: whole.Revision}.String())
		shown := must(holdfast.NewObjectsClient(viewer).List(then, &holdfast.ListRequest{Kind: k.Number}))
		for _, o := range whole.Objects {
			switch o := o.Value().(type) {
			case *api.Config:
				o.Spec.Data = nil
			case *api.Release:
				o.Request, o.Digest = nil, nil
			case *api.Cluster:
				o.RootCA.JoinTokens, o.Spec.AcceptancePolicy.Policies[0].Secret.Data = api.JoinTokens{}, nil
			}
		}
		if !shown.Equal(whole) {
			t.Errorf("a viewer gets\n%v\nwant\n%v", shown, whole)
		}
	}
}
