package main

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/ca"
	"holdfast/internal/manager/swarm/follow"
	"holdfast/internal/manager/swarm/follow/swarmdir"
	"holdfast/manager/backup"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// A swarm that was followed is written as it was. The backup of another cluster is refused.
func TestExportSwarm(t *testing.T) {
	root, err := ca.NewRoot(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	version := func(n uint64) api.Meta { return api.Meta{Version: api.Version{Index: n}} }
	withVariable := api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Env: []string{`P={{secret "p"}}`}}}}
	web := api.ServiceSpec{Annotations: api.Annotations{Name: "web"}, Task: withVariable}
	swarm := &api.StoreSnapshot{
		Clusters: []*api.Cluster{{
			ID: "swarm", Meta: version(7), Spec: api.ClusterSpec{Annotations: api.Annotations{Name: "default"}},
			RootCA: api.RootCA{CACert: root.Certificate, CAKey: root.Key, JoinTokens: api.JoinTokens{Manager: "SWMTKN-1-m"}},
		}},
		Services: []*api.Service{{ID: "web", Meta: version(8), Spec: web}},
		Secrets:  []*api.Secret{{ID: "password", Meta: version(9), Spec: api.SecretSpec{Annotations: api.Annotations{Name: "p"}, Data: []byte("s3cr3t")}}},
	}
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	identity, dataRoot := filepath.Join(dir, "key"), filepath.Join(dir, "docker")
	if err := os.WriteFile(identity, []byte(key.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(dataRoot, 0o700); err != nil {
		t.Fatal(err)
	}
	s := storetest.NewLeader(t, "m", store.Options{}).Auto(true).Store
	export := func(addr string, flags ...string) (code int, output string) {
		t.Helper()
		file := filepath.Join(dir, "backup")
		if _, err := backup.Create(file, []age.Recipient{key.Recipient()}, func(w io.Writer) error {
			return backup.Write(w, holdfast.BackupHeader{ClusterID: "test"}, s.Image())
		}); err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		code = run(t.Context(), append([]string{
			"export-swarm", "--identity-file", identity, "--advertise-addr", addr, file, filepath.Join(dataRoot, "swarm"),
		}, flags...), &out, &out)
		return code, out.String()
	}
	if code, output := export("192.0.2.1"); code != exitError || !strings.Contains(output, "does not follow") {
		t.Fatalf("a cluster that follows no swarm: exit code %d: %s", code, output)
	}
	if err := (follow.Importer{Store: s}).Reload(t.Context(), 10, swarm.Copy()); err != nil {
		t.Fatal(err)
	}
	if code, output := export("192.0.2.1"); code == exitDone || !strings.Contains(output, "--accept web") {
		t.Fatalf("a secret as a variable: exit code %d: %s", code, output)
	}
	const accept = "--accept=web"
	if code, output := export("0.0.0.0", accept); code != exitError || !strings.HasPrefix(output, `error: --advertise-addr: "0.0.0.0"`) {
		t.Fatalf("a wildcard address: exit code %d: %s", code, output)
	}
	if code, output := export("192.0.2.1", accept); code != exitDone || !strings.Contains(output, "swarm at 192.0.2.1") {
		t.Fatalf("exit code %d: %s", code, output)
	}
	got, err := swarmdir.Read(dataRoot, "")
	if err != nil {
		t.Fatal(err)
	}
	if len(got.Store.Nodes) != 1 || got.Store.Nodes[0].Role != api.NodeRole_MANAGER {
		t.Errorf("nodes: %v", got.Store.Nodes)
	}
	if got.Store.Nodes = nil; !got.Store.Equal(swarm) {
		t.Errorf("got  %v\nwant %v", got.Store, swarm)
	}
}
