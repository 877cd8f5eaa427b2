package dockerapi_test

import (
	"context"
	"errors"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/manager"
	"holdfast/test/testcluster"
)

// TestReplay sends the requests that were recorded with a stock engine to new clusters, and compares the answers.
func TestReplay(t *testing.T) {
	for _, role := range []string{"leader", "follower"} {
		t.Run(role, func(t *testing.T) {
			t.Parallel()
			f := start(t, manager.Config{})
			if role == "follower" {
				f = f.follower()
			}
			f.setScene()
			replay(t, f, "filters", 80, nil)
			replay(t, f, "edges", 139, map[string]string{
				"raw/008": "lists services that were made before the recording",
				"raw/014": "the same",
				"raw/015": "the same",
				"raw/115": "lists a network that was made before the recording",
				"raw/122": "asks for the events until the day of the recording",
			})
		})
	}
}

// replay plays a recording of a known length. differ has the reason for each answer that cannot be the same.
func replay(t *testing.T, f *front, name string, length int, differ map[string]string) {
	recording := readRecording(t, name)
	if len(recording) != length {
		t.Fatalf("%s has %d requests, want %d", name, len(recording), length)
	}
	p := newPlayer(f)
	patience := testcluster.Context(t, testcluster.Timeout)
	for _, e := range recording {
		err := p.play(e)
		if reason, listed := differ[e.ID]; listed {
			if err == nil {
				t.Errorf("%s %s is the same, but is listed as different: %s", name, e.ID, reason)
			}
			continue
		}
		if err != nil && e.Req.Method == "GET" { // the controllers may not have done their part yet
			err = testcluster.Poll(patience, "the recorded answer", func(context.Context) error { return p.play(e) })
		}
		if err != nil {
			t.Errorf("%s %s (%s): %s %s: %v", name, e.ID, e.What, e.Req.Method, e.Req.URI, err)
		}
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
