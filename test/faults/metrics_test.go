package faults

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/test/testcluster"
)

// The metrics that the documentation, the alerts and the dashboard name exist, and the health checks follow what happens.
func TestMetrics(t *testing.T) {
	t.Parallel()
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	c := testcluster.Empty(t)
	at := map[*testcluster.Member]string{}
	for range 3 {
		m := c.Add()
		at[m] = testcluster.ReservePort(t)
		m.Args = []string{"--listen-metrics", at[m], "--backup-dir", t.TempDir(), "--backup-key", key.Recipient().String()}
		m.Start()
	}
	must(t, c, "service", "create", "--detach", "--name", "web", "app:1")
	must(t, c, "volume", "create", "--driver", "csi", "data")
	deployScheduledJob(t, c)
	get := func(m *testcluster.Member, path string) (int, string) {
		t.Helper()
		r, err := http.NewRequestWithContext(testcluster.Context(t, testcluster.Timeout), http.MethodGet, "http://"+at[m]+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		reply, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer reply.Body.Close()
		text, err := io.ReadAll(reply.Body)
		if err != nil {
			t.Fatal(err)
		}
		return reply.StatusCode, string(text)
	}
	lead := c.Leader()
	causeMetrics(t, lead)
	useCertificate(t, c, lead)
	_, all := get(lead, "/metrics")
	checkMetricNames(t, all)
	for _, line := range []string{
		"swarm_manager_leader 1", `swarm_manager_nodes{state="ready"} 3`, "swarm_manager_services_total 2", "holdfast_has_leader 1",
		`holdfast_request_duration_seconds_count{code="OK",method="/docker.swarmkit.v1.Control/CreateService"} 1`,
		"holdfast_watchers 1", "holdfast_watch_streams 1", `holdfast_streams{method="/docker.swarmkit.v1.Watch/Watch"} 1`,
		`holdfast_streams_ended_total{code="ResourceExhausted",method="/docker.swarmkit.v1.Watch/Watch"} 1`,
		`holdfast_bound_reached_total{bound="request_size"} 1`, `holdfast_bound_reached_total{bound="watchers"} 0`,
	} {
		if !strings.Contains(all, "\n"+line+"\n") {
			t.Errorf("the metrics lack %s\n%s", line, all)
		}
	}
	if code, text := get(lead, "/readyz?verbose"); code != http.StatusOK || !strings.Contains(text, "[+] leader") {
		t.Errorf("a leader is not ready: %d %s", code, text)
	}
	c.Configure(func(s *api.ClusterSpec) { s.Raft.SnapshotInterval = 1 })
	testcluster.Wait(t, "the time of a snapshot", func(context.Context) error {
		if _, text := get(lead, "/metrics"); strings.Contains(text, "\nswarm_raft_snapshot_latency_seconds_count 0\n") {
			return errors.New("none was measured")
		}
		return nil
	})
	for _, m := range c.Followers() {
		m.Kill()
	}
	testcluster.Wait(t, "a manager without a quorum", func(context.Context) error {
		if code, text := get(lead, "/readyz"); code == http.StatusOK {
			return errors.New(text)
		}
		return nil
	})
	if code, text := get(lead, "/livez"); code != http.StatusOK {
		t.Errorf("it works, and is said not to: %d %s", code, text)
	}
}

// deployScheduledJob deploys the stack shop, with a job that is not due for months.
func deployScheduledJob(t *testing.T, c *testcluster.Cluster) {
	t.Helper()
	const stack = `services: {report: {image: "app:1", deploy: {mode: replicated-job, labels: {holdfast.schedule: "0 0 1 %d *"}}}}`
	file := filepath.Join(t.TempDir(), "shop.yml")
	if err := os.WriteFile(file, fmt.Appendf(nil, stack, time.Now().AddDate(0, 6, 0).Month()), 0o600); err != nil {
		t.Fatal(err)
	}
	must(t, c, "stack", "deploy", "--detach", "-c", file, "shop")
}

// causeMetrics leaves one watch open, and has another refused for the memory that its request would take.
func causeMetrics(t *testing.T, m *testcluster.Member) {
	t.Helper()
	watch := func(entries ...*api.WatchRequest_WatchEntry) error {
		stream, err := api.NewWatchClient(m.Client().Conn()).Watch(t.Context(), &api.WatchRequest{Entries: entries})
		if err == nil {
			_, err = stream.Recv()
		}
		return err
	}
	if err := watch(&api.WatchRequest_WatchEntry{Kind: "service", Action: 1}); err != nil {
		t.Fatal(err)
	}
	refused(t, watch(slices.Repeat([]*api.WatchRequest_WatchEntry{{}}, 1<<20)...), errkind.Limit, "too many elements")
}

// useCertificate calls a manager with a user's certificate.
func useCertificate(t *testing.T, c *testcluster.Cluster, m *testcluster.Member) {
	t.Helper()
	file := t.TempDir() + "/jane.pem"
	must(t, c, "cluster", "client-cert", "--file", file, "jane")
	if r := testcluster.Ctl(t, "--addr", m.Remote, "--cert", file, "service", "ls"); r.Code != 0 {
		t.Fatalf("%+v", r)
	}
}

// checkMetricNames checks that the metrics have every name that users are given.
func checkMetricNames(t *testing.T, all string) {
	t.Helper()
	for _, file := range []string{"docs/reference/metrics.md", "deploy/alerts.yml", "deploy/dashboard.json"} {
		text, err := os.ReadFile("../../" + file)
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(file, ".json") && !json.Valid(text) {
			t.Errorf("%s is not JSON", file)
		}
		names := regexp.MustCompile(`\b(holdfast|swarm|process|go)_[a-z_]+`).FindAllString(string(text), -1)
		if len(names) == 0 {
			t.Errorf("%s names no metrics", file)
		}
		for _, name := range names {
			if !regexp.MustCompile(`(?m)^(# TYPE )?` + name + `[ {]`).MatchString(all) {
				t.Errorf("%s names the metric %s, which does not exist", file, name)
			}
		}
	}
}
