package faults

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/test/testcluster"
)

// A removed service can be restored as it was, after thousands of new tasks have pushed it out of the change log, and after all
// managers were restarted. A manager that joins later has its versions, too.
func TestRestoredAfterRestart(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	c.Configure(func(s *api.ClusterSpec) { s.History.Revisions, s.History.Recent = 20, &types.Duration{} })
	ctl := func(args ...string) string {
		t.Helper()
		r := c.Ctl(args...)
		if r.Code != 0 {
			t.Fatalf("ctl %s: exit code %d: %s", strings.Join(args, " "), r.Code, r.Err)
		}
		return r.Out
	}
	id := ctl("service", "create", "--name", "web", "--label", "tier=front", "app:1")
	ctl("service", "update", "--image", "app:2", "--env-add", "A=1", "web")
	before := specOf(t, c, id)
	then := strings.TrimSpace(ctl("service", "history", "-q", "-n", "1", "web"))
	ctl("-m", "by mistake", "service", "rm", "web")

	ctl("service", "create", "--name", "worker", "app:1")
	for replicas := 50; replicas <= 2000; replicas += 50 {
		ctl("service", "scale", fmt.Sprint("worker=", replicas))
	}
	testcluster.Wait(t, "a list of services from before the change log", func(context.Context) error {
		r := c.Ctl("service", "ls", "--revision", then)
		if r.Code != 0 || !strings.Contains(r.Out, " web ") || !strings.Contains(r.Err, "this revision has been compacted") {
			return fmt.Errorf("%+v", r)
		}
		return nil
	})
	for _, m := range c.Members {
		m.Kill()
	}
	for _, m := range c.Members {
		m.Launch()
	}
	for _, m := range c.Members {
		m.WaitReady()
	}
	if got := ctl("service", "restore", "web"); got != id {
		t.Errorf("it has the ID %s, want %s", got, id)
	}
	if now := specOf(t, c, id); !now.Equal(before) {
		t.Errorf("it was restored as %v\nwant %v", now, before)
	}

	c.Snapshot(1)
	joined := c.Add()
	joined.Start()
	ctx := testcluster.Context(t, testcluster.Timeout)
	var actions []string
	for v, err := range joined.Client().History(client.ReadLocal(ctx), &holdfast.HistoryRequest{Kind: holdfast.Kind_KIND_SERVICE, Name: "web"}) {
		if err != nil {
			t.Fatal(err)
		}
		actions = append(actions, fmt.Sprint(v.Number, v.Action, v.Message))
	}
	if want := []string{"1 ACTION_CREATE", "2 ACTION_UPDATE", "2 ACTION_REMOVEby mistake", "3 ACTION_CREATE"}; !slices.Equal(actions, want) {
		t.Errorf("a new manager knows %q, want %q", actions, want)
	}
}

func specOf(t *testing.T, c *testcluster.Cluster, id string) *api.ServiceSpec {
	t.Helper()
	r, err := c.Client().Control().GetService(testcluster.Context(t, testcluster.Timeout), &api.GetServiceRequest{ServiceID: strings.TrimSpace(id)})
	if err != nil {
		t.Fatal(err)
	}
	return &r.Service.Spec
}
