package dockerapi_test

import (
	"context"
	"errors"
	"os/exec"
	"regexp"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/testinput"
	"holdfast/manager"
	"holdfast/test/testcluster"
)

// TestReplay sends the requests that were recorded with a stock engine to new clusters, and compares the answers.
func TestReplay(t *testing.T) {
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip(err)
	}
	differ := map[string]string{
		"edges raw/008": "lists services that were made before the recording",
		"edges raw/014": "the same",
		"edges raw/015": "the same",
		"edges raw/065": "expects that the controllers have completed a rollback before the next request",
		"edges raw/074": "expects that the scheduler has looked at a task by then",
		"edges raw/115": "lists a network that was made before the recording",
		"edges raw/122": "asks for the events until the day of the recording",
	}
	for _, role := range []string{"leader", "follower"} {
		t.Run(role, func(t *testing.T) {
			t.Parallel()
			script := testinput.Path(t, "docker-api", "replay.py")
			f := start(t, manager.Config{})
			if role == "follower" {
				f = f.follower()
			}
			f.setScene()
			for _, file := range []string{"filters", "edges"} {
				out := string(must(exec.Command("python3", script, f.socket, testinput.Path(t, "docker-api", file+".jsonl")).Output()))
				t.Logf("%s:\n%s", file, out)
				for _, id := range regexp.MustCompile(`(?m)^raw/\d+`).FindAllString(out, -1) {
					if differ[file+" "+id] == "" {
						t.Errorf("%s %s differs", file, id)
					}
				}
			}
		})
	}
}

// setScene makes the cluster like that of the recordings: its settings were changed, and its managers have labels, and an engine on their machine.
func (f *front) setScene() {
	testcluster.Wait(f.t, "the leader to describe this manager", func(ctx context.Context) error {
		r, err := f.client.Control().GetNode(ctx, &api.GetNodeRequest{NodeID: f.NodeID})
		if err == nil && r.Node.ManagerStatus == nil {
			err = errors.New("its node has no status yet")
		}
		return err
	})
	f.want(f.update("/swarm"), `{"Orchestration":{"TaskHistoryRetentionLimit":4}}`, 200)
	for n, err := range f.client.Nodes(f.t.Context(), nil) {
		f.want(f.update("/nodes/"+must(n, err).ID), `{"Labels":{"a":"b","c":"d","moby":"1"},"Role":"manager","Availability":"active"}`, 200)
	}
	engine := &holdfast.Object{}
	engine.SetValue(&api.Node{Description: &api.NodeDescription{
		Hostname: "vm", Platform: &api.Platform{Os: "linux", Architecture: "x86_64"}, Resources: &api.Resources{NanoCPUs: 1e9, MemoryBytes: 1 << 30},
		Engine: &api.EngineDescription{
			EngineVersion: "28.2.2", Labels: map[string]string{"zone": "z1"}, Plugins: []*api.PluginDescription{{Type: "Log", Name: "local"}},
		},
	}})
	must(f.client.Objects().Txn(f.t.Context(), &holdfast.TxnRequest{Operations: []*holdfast.Operation{{Op: &holdfast.Operation_Create{Create: engine}}}}))
}
