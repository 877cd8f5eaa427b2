package metrics_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/ca"
	"holdfast/internal/manager/member/metrics"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// scrapeTime is the time of all scrapes, in seconds.
const scrapeTime = 10_000

// scraper stores objects, and returns a function that scrapes a manager with that store.
func scraper(t testing.TB, leading bool, objects ...state.Object) (scrape func() string) {
	t.Helper()
	s := storetest.New(t)
	for chunk := range slices.Chunk(objects, 100) {
		_, err := s.Update(t.Context(), func(tx *store.Tx) error {
			for _, o := range chunk {
				if _, err := store.TableOf(store.KindOf(o).Number).Create(tx, o); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	m := metrics.New()
	m.Watch(metrics.Sources{
		Store: s, ClusterID: "cluster", StateDir: t.TempDir(), Clock: func() time.Time { return time.Unix(scrapeTime, 0) },
		Node:        &node{status: raft.Status{RaftID: 1, Leader: 1, Leading: leading}},
		Watches:     func() (streams, watchers int64) { return 0, 0 },
		Certificate: func() ca.Period { return ca.Period{} },
	})
	handler := m.Handler()
	return func() string {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
		if w.Code != http.StatusOK {
			t.Fatalf("the scrape fails with %d: %s", w.Code, w.Body)
		}
		return w.Body.String()
	}
}

func checkLines(t testing.TB, text string, lines ...string) {
	t.Helper()
	for _, line := range lines {
		if !strings.Contains(text, "\nholdfast_"+line+"\n") {
			t.Errorf("the metrics lack holdfast_%s", line)
		}
	}
}

func newService(name, mode string, replicas uint64) *api.Service {
	s := &api.Service{ID: name, Spec: api.ServiceSpec{
		Annotations: api.Annotations{Name: name},
		Task:        api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "registry.example/app:1"}}},
	}}
	kinds.SetServiceMode(&s.Spec, mode, replicas)
	return s
}

func newTask(s *api.Service, slot uint64, nodeID string, state api.TaskState) *api.Task {
	return &api.Task{
		ServiceID: s.ID, ServiceAnnotations: s.Spec.Annotations, Spec: s.Spec.Task, Slot: slot, NodeID: nodeID,
		DesiredState: api.TaskState_RUNNING, Status: api.TaskStatus{State: state},
	}
}

func newNode(id, hostname string, state api.NodeStatus_State) *api.Node {
	return &api.Node{ID: id, Description: &api.NodeDescription{Hostname: hostname}, Status: api.NodeStatus{State: state}}
}

func newRelease(stack string, number uint64, change func(*api.Release)) *api.Release {
	r := &api.Release{Number: number, Annotations: api.Annotations{
		Name: fmt.Sprint(stack, ".", number), Labels: map[string]string{kinds.StackLabel: stack},
	}}
	change(r)
	return r
}

func failed(r *api.Release)    { r.Failure = "it has failed" }
func succeeded(r *api.Release) { r.SucceededAt = store.Timestamp(time.Unix(1, 0)) }

func TestServiceStates(t *testing.T) {
	const running, preparing = api.TaskState_RUNNING, api.TaskState_PREPARING
	for _, c := range []struct {
		mode, state     string
		nodes           []string
		states          []api.TaskState
		wanted, running int
	}{
		{"replicated", "running", []string{"up", "up"}, []api.TaskState{running, running}, 2, 2},
		{"replicated", "starting", []string{"up", "up"}, []api.TaskState{running, preparing}, 2, 1},
		{"replicated", "degraded", []string{"up", "down"}, []api.TaskState{running, running}, 2, 1},
		{"replicated", "down", []string{"up", "down"}, []api.TaskState{api.TaskState_FAILED, running}, 2, 0},
		{"global", "running", []string{"up"}, []api.TaskState{running}, 1, 1},
		{"global", "down", []string{"up"}, []api.TaskState{api.TaskState_FAILED}, 1, 0},
		{"global", "no tasks", nil, nil, 0, 0},
	} {
		t.Run(c.mode+" "+c.state, func(t *testing.T) {
			s := newService("web", c.mode, 2)
			objects := []state.Object{s, newNode("up", "a", api.NodeStatus_READY), newNode("down", "b", api.NodeStatus_DOWN)}
			for i, id := range c.nodes {
				task := newTask(s, 0, id, c.states[i])
				if c.mode == "replicated" {
					task.Slot = uint64(i + 1)
				}
				objects = append(objects, task)
			}
			checkLines(t, scraper(t, true, objects...)(),
				fmt.Sprintf(`service_state{id="web",service="web",stack="",state=%q} 1`, c.state),
				fmt.Sprint(`service_tasks_wanted{id="web",service="web",stack=""} `, c.wanted),
				fmt.Sprint(`service_tasks_running{id="web",service="web",stack=""} `, c.running),
				`service_update_state{id="web",service="web",stack="",state="none"} 1`, "services_estimated 0")
		})
	}
}

// All tasks run at the moment of the scrape, so only the sample of the newest tasks can show the restarts.
func TestRestarts(t *testing.T) {
	for name, c := range map[string]struct {
		crashes uint32
		ago     int64
		desired api.TaskState
		want    int
	}{
		"a recent failure":  {1, 60, api.TaskState_RUNNING, 7},
		"a long backoff":    {7, -3600, api.TaskState_READY, 7},
		"an old failure":    {7, 301, api.TaskState_RUNNING, 0},
		"an exit with 0":    {0, 60, api.TaskState_RUNNING, 0},
		"a task that stops": {7, 60, api.TaskState_SHUTDOWN, 0},
	} {
		t.Run(name, func(t *testing.T) {
			s := newService("web", "replicated", 100)
			objects := []state.Object{s}
			for slot := range uint64(99) {
				objects = append(objects, newTask(s, slot+1, "up", api.TaskState_RUNNING))
			}
			last := newTask(s, 100, "up", api.TaskState_RUNNING) // the only object of the second transaction
			last.DesiredState = c.desired
			last.SlotState = &api.SlotState{Attempts: 7, Crashes: c.crashes, NextStart: store.Timestamp(time.Unix(scrapeTime-c.ago, 0))}
			text := scraper(t, true, append(objects, last)...)()
			checkLines(t, text, fmt.Sprint(`service_restarts{id="web",service="web",stack=""} `, c.want))
		})
	}
}

func TestJobsAndStacks(t *testing.T) {
	hangs, suspended := newService("hangs", "replicated-job", 1), newService("suspended", "replicated-job", 1)
	hangs.Spec.Schedule, hangs.NextRun = &api.Schedule{Cron: "@daily"}, store.Timestamp(time.Unix(900, 0))
	hangs.JobRuns = []*api.JobRun{
		{Outcome: api.JobRun_SKIPPED},
		{Outcome: api.JobRun_RUNNING},
		{Outcome: api.JobRun_SKIPPED},
		{Outcome: api.JobRun_FAILED, EndedAt: store.Timestamp(time.Unix(300, 0))},
		{Outcome: api.JobRun_COMPLETE, EndedAt: store.Timestamp(time.Unix(200, 0))},
		{Outcome: api.JobRun_COMPLETE, EndedAt: store.Timestamp(time.Unix(100, 0))},
	}
	suspended.Spec.Schedule, suspended.NextRun = &api.Schedule{Cron: "@daily", Suspended: true}, hangs.NextRun
	objects := []state.Object{
		&api.Cluster{ID: "cluster", Spec: api.ClusterSpec{Annotations: api.Annotations{Name: "default"}, Controllers: true}},
		hangs, suspended, newNode("n", "a", api.NodeStatus_READY),
		newRelease("good", 1, failed), newRelease("good", 2, succeeded), newRelease("bad", 9, succeeded), newRelease("bad", 10, failed),
		newRelease("new", 1, func(*api.Release) {}),
		newRelease("gone", 1, failed), newRelease("gone", 2, func(r *api.Release) { r.Uninstalled = true }),
	}
	text := scraper(t, true, objects...)()
	checkLines(t, text,
		`job_last_success_timestamp_seconds{id="hangs",service="hangs",stack=""} 200`,
		`job_next_run_timestamp_seconds{id="hangs",service="hangs",stack=""} 900`,
		`job_skipped_runs{id="hangs",service="hangs",stack=""} 1`,
		`job_last_success_timestamp_seconds{id="suspended",service="suspended",stack=""} 0`,
		`stack_outcome{outcome="succeeded",stack="good"} 1`, `stack_outcome{outcome="failed",stack="bad"} 1`,
		`stack_outcome{outcome="pending",stack="new"} 1`)
	for _, absent := range []string{`stack="gone"`, `next_run_timestamp_seconds{id="suspended"`} {
		if strings.Contains(text, absent) {
			t.Errorf("the metrics have %s", absent)
		}
	}
	text = scraper(t, false, objects...)()
	for _, prefix := range []string{"service", "job_", "stack_", "node_", "objects_"} {
		if strings.Contains(text, "holdfast_"+prefix) {
			t.Errorf("a manager that is not the leader reports holdfast_%s*", prefix)
		}
	}
}

func TestNamesDoNotBreakAScrape(t *testing.T) {
	var objects []state.Object
	long := strings.Repeat("é", 200)
	for i, name := range []string{"bad\xff", "bad\xff\xfe", "a\"b\\c\n}", long + "1", long + "2"} {
		s := newService(name, "replicated", 0)
		s.ID, s.Spec.Annotations.Labels = fmt.Sprint("s", i), map[string]string{kinds.StackLabel: name}
		objects = append(objects, s, newRelease(name, uint64(i+1), failed),
			newNode(fmt.Sprint("a", i), name, api.NodeStatus_READY), newNode(fmt.Sprint("b", i), name, api.NodeStatus_READY))
	}
	checkLines(t, scraper(t, true, objects...)(),
		`node_state{availability="active",id="a0",kind="engine",node="bad`+"\uFFFD"+`",state="ready"} 1`,
		`node_state{availability="active",id="b0",kind="engine",node="bad`+"\uFFFD"+`",state="ready"} 1`,
		`service_restarts{id="s2",service="a\"b\\c\n}",stack="a\"b\\c\n}"} 0`)
}

func TestUnhealthyObjectsKeepTheirSeries(t *testing.T) {
	const bound = 2000
	// The unhealthy objects have the last IDs and names.
	objects := []state.Object{newService("z", "replicated", 1), newNode("z", "z", api.NodeStatus_DOWN), newRelease("z", 1, failed)}
	for i := range bound {
		name := fmt.Sprint("a", i)
		objects = append(objects, newService(name, "replicated", 0), newNode(name, name, api.NodeStatus_READY),
			newRelease(name, 1, succeeded))
	}
	text := scraper(t, true, objects...)()
	checkLines(t, text, `objects_omitted{kind="service"} 1`, `objects_omitted{kind="node"} 1`, `objects_omitted{kind="stack"} 1`,
		`service_state{id="z",service="z",stack="",state="down"} 1`, `stack_outcome{outcome="failed",stack="z"} 1`,
		`node_state{availability="active",id="z",kind="engine",node="z",state="down"} 1`)
	for _, name := range []string{"service_state", "stack_outcome", "node_state"} {
		if n := strings.Count(text, "\nholdfast_"+name+"{"); n != bound {
			t.Errorf("%s has %d series, want %d", name, n, bound)
		}
	}
}

func TestLargeServiceIsEstimated(t *testing.T) {
	const tasks = 20_001
	large, small := newService("large", "global", 0), newService("small", "replicated", 1)
	objects := []state.Object{
		large, small, newTask(small, 1, "n", api.TaskState_PREPARING), newTask(large, 0, "n", api.TaskState_PREPARING),
	}
	for i := range tasks - 1 {
		objects = append(objects, newTask(large, 0, fmt.Sprint("n", i), api.TaskState_RUNNING))
	}
	checkLines(t, scraper(t, true, objects...)(), "services_estimated 1",
		`service_state{id="large",service="large",stack="",state="degraded"} 1`,
		`service_tasks_wanted{id="large",service="large",stack=""} 20001`,
		`service_state{id="small",service="small",stack="",state="starting"} 1`)
}

// BenchmarkScrape scrapes a leader with 1,000 services and 95,000 tasks on 950 nodes. That must take less than a second. In the outage,
// half of the nodes are down, so that every service is degraded.
func BenchmarkScrape(b *testing.B) {
	const services, replicas, nodes = 1000, 95, 950
	for _, c := range []struct {
		name, state string
		odd         api.NodeStatus_State // the state of every other node
	}{{"healthy", "running", api.NodeStatus_READY}, {"outage", "degraded", api.NodeStatus_DOWN}} {
		b.Run(c.name, func(b *testing.B) {
			var objects []state.Object
			for i := range nodes {
				status := []api.NodeStatus_State{api.NodeStatus_READY, c.odd}[i%2]
				objects = append(objects, newNode(fmt.Sprint("n", i), fmt.Sprint("host", i), status))
			}
			for i := range services {
				s := newService(fmt.Sprint("app", i), "replicated", replicas)
				objects = append(objects, s, newRelease(fmt.Sprint("stack", i/10), uint64(i%10+1), succeeded))
				for slot := range replicas {
					objects = append(objects, newTask(s, uint64(slot+1), fmt.Sprint("n", (i*replicas+slot)%nodes), api.TaskState_RUNNING))
				}
			}
			scrape, text := scraper(b, true, objects...), ""
			for b.Loop() {
				text = scrape()
			}
			checkLines(b, text, fmt.Sprintf(`service_state{id="app500",service="app500",stack="",state=%q} 1`, c.state))
		})
	}
}
