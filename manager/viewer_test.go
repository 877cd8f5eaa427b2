package manager_test

import (
	"errors"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/manager"
)

const canary = "c4nary"

// reads are replies that show the data of a config, or a join token, to an admin.
func reads(t *testing.T, config, cluster string) map[string]func(conn *grpc.ClientConn) (reply interface{ Marshal() ([]byte, error) }, err error) {
	t.Helper()
	type message = interface{ Marshal() ([]byte, error) }
	return map[string]func(conn *grpc.ClientConn) (message, error){
		"GetConfig": func(conn *grpc.ClientConn) (message, error) {
			return api.NewControlClient(conn).GetConfig(t.Context(), &api.GetConfigRequest{ConfigID: config})
		},
		"ListClusters": func(conn *grpc.ClientConn) (message, error) {
			return api.NewControlClient(conn).ListClusters(t.Context(), &api.ListClustersRequest{})
		},
		"List": func(conn *grpc.ClientConn) (message, error) {
			return holdfast.NewObjectsClient(conn).List(t.Context(), &holdfast.ListRequest{Kind: holdfast.Kind_KIND_CONFIG})
		},
		"History": func(conn *grpc.ClientConn) (message, error) {
			return holdfast.NewObjectsClient(conn).History(t.Context(), &holdfast.HistoryRequest{Kind: holdfast.Kind_KIND_CLUSTER, ID: cluster, Fields: true})
		},
		"Diff": func(conn *grpc.ClientConn) (message, error) {
			return holdfast.NewObjectsClient(conn).Diff(t.Context(), &holdfast.DiffRequest{Kind: holdfast.Kind_KIND_CLUSTER, ID: cluster})
		},
		"Watch": func(conn *grpc.ClientConn) (message, error) {
			stream, err := holdfast.NewWatchClient(conn).Watch(t.Context())
			if err != nil {
				return nil, err
			}
			err = stream.Send(&holdfast.WatchRequest{Request: &holdfast.WatchRequest_Create{Create: &holdfast.CreateWatcher{Initial: true}}})
			if err != nil && !errors.Is(err, io.EOF) { // the stream has ended, and Recv says why
				return nil, err
			}
			for {
				if r, err := stream.Recv(); err != nil || r.GetObjects() != nil {
					return r, err
				}
			}
		},
	}
}

// A viewer sees objects, but neither the data of configs nor join tokens, however they are read.
func TestViewer(t *testing.T) {
	m := start(t, filepath.Join(t.TempDir(), "m"), manager.Config{})
	admin := m.control(t)
	control := api.NewControlClient(admin)
	config, err := control.CreateConfig(t.Context(), &api.CreateConfigRequest{Spec: &api.ConfigSpec{
		Annotations: api.Annotations{Name: "conf"}, Data: []byte(canary),
	}})
	if err != nil {
		t.Fatal(err)
	}
	clusters, err := control.ListClusters(t.Context(), &api.ListClustersRequest{})
	if err != nil {
		t.Fatal(err)
	}
	c := clusters.Clusters[0]
	if _, err := control.UpdateCluster(t.Context(), &api.UpdateClusterRequest{
		ClusterID: c.ID, ClusterVersion: &c.Meta.Version, Spec: &c.Spec, Rotation: &api.KeyRotation{ManagerJoinToken: true},
	}); err != nil {
		t.Fatal(err)
	}
	b, err := m.Issue("jane", ca.Viewer)
	if err != nil {
		t.Fatal(err)
	}
	viewer := m.as(t, b)
	shows := func(reply interface{ Marshal() ([]byte, error) }) bool {
		data, err := reply.Marshal()
		return err != nil || strings.Contains(string(data), canary) || strings.Contains(string(data), "SWMTKN-1-")
	}
	for name, read := range reads(t, config.Config.ID, c.ID) {
		got, err := read(viewer)
		if err != nil {
			t.Errorf("%s: %v", name, errkind.FromStatus(err))
		} else if shows(got) {
			t.Errorf("%s: a viewer got %v", name, got)
		}
		if got, err := read(admin); err != nil || !shows(got) { // also after a viewer has read it
			t.Errorf("%s: an admin got %v, %v", name, got, err)
		}
	}
	_, err = api.NewControlClient(viewer).CreateConfig(t.Context(), &api.CreateConfigRequest{Spec: &api.ConfigSpec{}})
	if !errkind.Is(errkind.FromStatus(err), errkind.NotAllowed) {
		t.Errorf("a viewer creates a config: %v", err)
	}
}

// A release has the Compose file, and that has the data of configs which are written inline, with their variables filled in.
func TestViewerReadsReleases(t *testing.T) {
	m := start(t, filepath.Join(t.TempDir(), "m"), manager.Config{})
	admin := m.control(t)
	viewer := m.as(t, m.scoped(t, "jane", &api.ClientScope{Allow: &api.ClientGrants{Env: true}}))
	const services = "services:\n  web:\n    environment:\n      content: 9007199254740993\n    image: web:1\n"
	for i, compose := range []string{
		services + "configs:\n  conf:\n    content: password=" + canary + "\n    name: app_conf\n",
		"configs: {conf: {content: " + canary + "}\n", // not YAML
		"configs: [" + canary + "]",
	} {
		if _, err := holdfast.NewStacksClient(admin).Deploy(t.Context(), &holdfast.DeployRequest{
			Name: "app", Compose: compose,
			Configs: []api.ConfigSpec{{Annotations: api.Annotations{Name: "app_conf"}, Data: []byte(canary + compose)}},
		}); err != nil {
			t.Fatal(err)
		}
		got, err := holdfast.NewStacksClient(viewer).GetRelease(t.Context(), &holdfast.GetReleaseRequest{Name: "app"})
		if err != nil || strings.Contains(got.String(), canary) {
			t.Errorf("a viewer got %v, %v", got, err)
		}
		if want := "configs:\n  conf:\n    name: app_conf\n" + services; i == 0 && got.GetCompose() != want {
			t.Errorf("a viewer got\n%swant\n%s", got.GetCompose(), want)
		}
		got, err = holdfast.NewStacksClient(admin).GetRelease(t.Context(), &holdfast.GetReleaseRequest{Name: "app"})
		if err != nil || got.Compose != compose {
			t.Errorf("an admin got %v, %v", got, err)
		}
	}
	for conn, shown := range map[*grpc.ClientConn]bool{admin: true, viewer: false} {
		list, err := holdfast.NewObjectsClient(conn).List(t.Context(), &holdfast.ListRequest{Kind: holdfast.Kind_KIND_RELEASE})
		if err != nil || len(list.Objects) != 3 {
			t.Fatalf("got %v, %v", list, err)
		}
		for _, o := range list.Objects {
			if r := o.GetRelease(); len(r.Request) > 0 != shown || len(r.Digest) > 0 != shown {
				t.Errorf("shown: %v, got %v", shown, r)
			}
		}
	}
}

// A viewer sees a changed label, even if it contains "data" or "token".
func TestViewerSeesOtherChanges(t *testing.T) {
	m := start(t, filepath.Join(t.TempDir(), "m"), manager.Config{})
	control := api.NewControlClient(m.control(t))
	spec := &api.ConfigSpec{Annotations: api.Annotations{Name: "conf"}, Data: []byte(canary)}
	made, err := control.CreateConfig(t.Context(), &api.CreateConfigRequest{Spec: spec})
	if err != nil {
		t.Fatal(err)
	}
	spec.Annotations.Labels = map[string]string{"database": "tokens"}
	id := made.Config.ID
	_, err = control.UpdateConfig(t.Context(), &api.UpdateConfigRequest{ConfigID: id, ConfigVersion: &made.Config.Meta.Version, Spec: spec})
	if err != nil {
		t.Fatal(err)
	}
	b, err := m.Issue("jane", ca.Viewer)
	if err != nil {
		t.Fatal(err)
	}
	diff, err := holdfast.NewObjectsClient(m.as(t, b)).Diff(t.Context(), &holdfast.DiffRequest{Kind: holdfast.Kind_KIND_CONFIG, ID: id})
	if err != nil || len(diff.Objects) != 1 {
		t.Fatalf("got %v, %v", diff, err)
	}
	want := holdfast.FieldDiff{Path: "spec.annotations.labels[database]", New: `"tokens"`}
	if got := diff.Objects[0].Fields; len(got) != 1 || !got[0].Equal(&want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
