package faults

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"holdfast/api"
	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
	"holdfast/test/workers"
)

// Each fault of a service, a job, a node or a volume fires its alert, and no other one. The alerts keep firing while the leader changes,
// and the queries of the dashboard show the faults.
func TestServiceAlerts(t *testing.T) {
	t.Parallel()
	prereq.Program(t, "promtool", promtoolRemedy)
	c, at, dir := testcluster.Empty(t), map[*testcluster.Member]string{}, t.TempDir()
	for range 3 {
		m := c.Add()
		at[m] = testcluster.ReservePort(t)
		m.Args = []string{"--listen-metrics", at[m]}
		m.Start()
	}
	want := causeServiceFaults(t, c)
	const firing = `group by (alertname, service, node) (ALERTS{alertstate="firing"})`
	scrape := func(ctx context.Context, m *testcluster.Member, values string) ([]series, error) {
		all, err := scrapeSeries(ctx, m.Name, at[m], values)
		return withoutFreeSpace(all), err
	}

	// In promtool's time, the first leader is scraped for 20 minutes. Then one scrape finds no leader, and the next finds the second one.
	var first *testcluster.Member
	var before []series
	testcluster.Wait(t, "the alerts of the first leader", func(ctx context.Context) (err error) {
		first = c.Leader()
		if before, err = scrape(ctx, first, "%fx20 stale"); err != nil {
			return err
		}
		return promtool(ctx, dir, before, append(dashboardChecks(t, "20m"), expect(firing, "20m", want...))...)
	})
	checkAwaitedNode(t, dir, before)
	first.Kill()
	testcluster.Wait(t, "the alerts across the change of leader", func(ctx context.Context) error {
		after, err := scrape(ctx, c.Leader(), "_x22 %fx5")
		if err != nil {
			return err
		}
		var checks []object
		for minute := 21; minute <= 26; minute++ { // after that, the alert for the killed manager fires too
			checks = append(checks, expect(firing, fmt.Sprint(minute, "m"), want...))
		}
		return promtool(ctx, dir, slices.Concat(before, after), checks...)
	})
}

// checkAwaitedNode checks the alert for a node that has not connected since a takeover. It gives the series of the node that is down the
// state of such a node. The node that has never completed its join has that state already, and must not be reported.
func checkAwaitedNode(t *testing.T, dir string, scraped []series) {
	t.Helper()
	changed := slices.Clone(scraped)
	for i, s := range changed {
		if strings.HasPrefix(s.Series, "holdfast_node_state{") {
			changed[i].Series = strings.Replace(s.Series, `"down"`, `"unknown"`, 1)
		}
	}
	const query = `group by (node) (ALERTS{alertstate="firing",alertname="HoldfastNodeAwaited"})`
	if err := promtool(t.Context(), dir, changed, expect(query, "20m", `{node="127.1.0.2"}`)); err != nil {
		t.Error(err)
	}
}

// causeServiceFaults causes one fault for each alert, beside a healthy service and a healthy job. It returns the labels of the alerts.
func causeServiceFaults(t *testing.T, c *testcluster.Cluster) (alerts []string) {
	t.Helper()
	w, _ := runWorker(t, c, "127.1.0.1")
	lost, stop := runWorker(t, c, "127.1.0.2")
	must(t, c, "service", "create", "--name", "db", "--update-monitor", "1ms", "--mount", "src=data,dst=/data",
		"--constraint", "node.id=="+lost.ID, "app:1")
	stop()
	if _, err := workers.Join(t.Context(), c.Leader().Remote, workerToken(t, c), "127.1.0.3"); err != nil { // it never connects
		t.Fatal(err)
	}
	must(t, c, "cluster", "update", "--autolock", "-q") // it does not show the key
	create := func(name string, args ...string) {
		must(t, c, append([]string{"service", "create", "--detach", "--name", name, "--constraint", "node.id==" + w.ID}, args...)...)
	}
	create("healthy", "app:1")
	create("paused", "--restart-condition", "none", "app:1")
	create("undone", "--update-failure-action", "rollback", "app:1")
	testcluster.Wait(t, "the tasks before the updates", func(context.Context) error {
		if n := w.Containers(api.TaskState_RUNNING); n != 3 {
			return fmt.Errorf("%d are running", n)
		}
		return nil
	})
	must(t, c, "service", "update", "--detach", "--image", "fails:2", "paused")
	must(t, c, "service", "update", "--detach", "--image", "fails:2", "undone")
	create("unplaced", "--constraint", "node.labels.disk==ssd", "app:1")
	create("half", "--replicas", "2", "--replicas-max-per-node", "1", "app:1")
	create("crashes", "--restart-delay", "1s", "fails:1")
	create("broken", "--mode", "replicated-job", "--restart-condition", "none", "fails:1")
	create("late", "--mode", "replicated-job", "--schedule", "* * * * *", "app:1") // promtool's time passes its next run
	deployScheduledJob(t, c)
	must(t, c, "volume", "create", "--driver", "absent", "data")
	for _, a := range [][2]string{
		{"ServiceDown", "unplaced"},
		{"ServiceDown", "crashes"},
		{"ServiceDegraded", "half"},
		{"ServiceCrashLooping", "crashes"},
		{"ServiceDown", "db"},
		{"UpdateFailed", "paused"},
		{"UpdateRolledBack", "undone"},
		{"JobFailed", "broken"},
		{"JobOverdue", "late"},
	} {
		alerts = append(alerts, fmt.Sprintf(`{alertname="Holdfast%s",service=%q}`, a[0], a[1]))
	}
	return append(alerts, `{alertname="HoldfastNodeDown",node="127.1.0.2"}`, `{alertname="HoldfastVolumeFailing"}`,
		`{alertname="HoldfastUnlockKeyPending"}`, `{alertname="HoldfastServiceWaitsForData",node="127.1.0.2",service="db"}`)
}

func workerToken(t *testing.T, c *testcluster.Cluster) string {
	t.Helper()
	return strings.TrimSpace(must(t, c, "cluster", "token", "worker", "-q"))
}

// runWorker joins a simulated engine, whose hostname is its address, and waits for its session. It runs until stop, or the end of the test.
func runWorker(t *testing.T, c *testcluster.Cluster, addr string) (w *workers.Worker, stop context.CancelFunc) {
	t.Helper()
	w, err := workers.Join(t.Context(), c.Leader().Remote, workerToken(t, c), addr)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	var group errgroup.Group
	group.Go(func() error { return w.Run(ctx) })
	t.Cleanup(func() {
		if err := group.Wait(); err != nil {
			t.Error(err)
		}
	})
	testcluster.Wait(t, "a session", func(context.Context) error {
		if !w.Connected() {
			return fmt.Errorf("%s has none", addr)
		}
		return nil
	})
	return w, stop
}

// dashboardChecks returns a check for each query of the dashboard. All queries must be valid, and those about single objects must have a
// result. The others may have none, since the series are constant.
func dashboardChecks(t *testing.T, at string) (checks []object) {
	t.Helper()
	text, err := os.ReadFile("../../deploy/dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	if err := json.Unmarshal(text, &dashboard); err != nil {
		t.Fatal(err)
	}
	variables := strings.NewReplacer("$job", "holdfast", "$__rate_interval", "5m")
	ofObjects := regexp.MustCompile(`holdfast_(services?|job|stack|node|volume|objects)_`)
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			query := "group(" + variables.Replace(target.Expr) + ")"
			if !ofObjects.MatchString(query) {
				query += " or vector(1)"
			}
			checks = append(checks, expect(query, at, "{}"))
		}
	}
	if len(checks) == 0 {
		t.Fatal("the dashboard has no queries")
	}
	return checks
}
