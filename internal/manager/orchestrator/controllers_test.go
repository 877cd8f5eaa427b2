package orchestrator_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/orchestrator"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// world is a cluster whose engines do at once what they are told.
type world struct {
	t     *testing.T
	store *store.MemoryStore
	exit  map[string]api.TaskState // what the containers of an image end with, instead of running
	// rejects has the nodes that cannot pull images.
	rejects map[string]bool
	// If lingers is set, containers keep running after they are told to stop, as during a grace period.
	lingers bool
}

func newWorld(t *testing.T, nodes ...string) *world {
	w := newStore(t, nodes...)
	t.Cleanup(w.run())
	return w
}

// run runs the controllers until stop is called.
func (w *world) run() (stop func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		leader.Run(ctx, w.store, slog.New(slog.NewTextHandler(io.Discard, nil)),
			&orchestrator.Services{Store: w.store, ClusterID: "c", Clock: time.Now},
			&orchestrator.Scheduler{Store: w.store, ClusterID: "c", Clock: time.Now},
			&orchestrator.Networks{Store: w.store, ClusterID: "c"}, orchestrator.Holds{Store: w.store, Clock: time.Now})
	}()
	return func() { cancel(); <-done }
}

// newStore returns a world without controllers.
func newStore(t *testing.T, nodes ...string) *world {
	w := &world{t: t, exit: map[string]api.TaskState{}, rejects: map[string]bool{}}
	w.store = storetest.NewLeader(t, "m", store.Options{ClusterID: "c", Clock: time.Now}).Auto(true).Store
	w.update(func(tx *store.Tx) error {
		_, err := store.Clusters.Create(tx, &api.Cluster{ID: "c", Format: store.Format, Spec: api.ClusterSpec{
			Controllers: true, Orchestration: api.OrchestrationConfig{TaskHistoryRetentionLimit: 3},
		}})
		return err
	})
	for _, id := range nodes {
		w.node(id, func(*api.Node) {})
	}
	return w
}

func (w *world) update(fn func(tx *store.Tx) error) {
	w.t.Helper()
	if _, err := w.store.Update(w.t.Context(), fn); err != nil {
		w.t.Fatal(err)
	}
}

// node creates a READY node with 4 CPUs, or changes it.
func (w *world) node(id string, change func(*api.Node)) {
	w.t.Helper()
	w.update(func(tx *store.Tx) error {
		if old := store.Nodes.Get(tx, id); old != nil {
			n := old.Copy()
			change(n)
			_, err := store.Nodes.Update(tx, n)
			return err
		}
		n := &api.Node{ID: id, Status: api.NodeStatus{State: api.NodeStatus_READY}, Description: &api.NodeDescription{
			Hostname: id, Resources: &api.Resources{NanoCPUs: 4e9}, Platform: &api.Platform{Os: "linux", Architecture: "x86_64"},
		}}
		change(n)
		_, err := store.Nodes.Create(tx, n)
		return err
	})
}

// service creates a service, or changes it.
func (w *world) service(name string, change func(*api.ServiceSpec)) {
	w.t.Helper()
	w.update(func(tx *store.Tx) error {
		if old := store.Services.Get(tx, name); old != nil {
			s := old.Copy()
			change(&s.Spec)
			_, err := store.Services.Update(tx, s)
			return err
		}
		s := &api.Service{ID: name, Spec: api.ServiceSpec{
			Annotations: api.Annotations{Name: name}, Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1}},
			Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "app:1"}}},
		}}
		change(&s.Spec)
		_, err := store.Services.Create(tx, s)
		return err
	})
}

func replicas(n uint64) func(*api.ServiceSpec) {
	return func(s *api.ServiceSpec) { s.GetReplicated().Replicas = n }
}

func image(name string) func(*api.ServiceSpec) {
	return func(s *api.ServiceSpec) { s.Task.GetContainer().Image = name }
}

// settle lets the engines and the controllers work until nothing changes anymore.
func (w *world) settle() {
	w.t.Helper()
	for range 1000 {
		synctest.Wait()
		if !w.work() {
			return
		}
	}
	w.t.Fatal("it does not settle")
}

// work does what the engines of READY nodes do, and reports whether that was anything.
func (w *world) work() (worked bool) {
	w.t.Helper()
	tasks, err := store.Tasks.FindAll(w.store.Root(), store.All())
	if err != nil {
		w.t.Fatal(err)
	}
	for _, t := range tasks {
		n, state := store.Nodes.Get(w.store.Root(), t.NodeID), t.Status.State
		if n == nil || n.Status.State != api.NodeStatus_READY || state < api.TaskState_ASSIGNED || state > api.TaskState_RUNNING {
			continue
		}
		switch {
		case t.DesiredState > api.TaskState_COMPLETE && w.lingers:
		case t.DesiredState > api.TaskState_COMPLETE:
			state = api.TaskState_SHUTDOWN
		case state < api.TaskState_READY && w.rejects[t.NodeID]:
			state = api.TaskState_REJECTED
		case t.DesiredState == api.TaskState_READY:
			state = api.TaskState_READY
		default:
			if state = api.TaskState_RUNNING; w.exit[t.Spec.GetContainer().Image] != 0 {
				state = w.exit[t.Spec.GetContainer().Image]
			}
		}
		if state <= t.Status.State {
			continue
		}
		worked = true
		w.update(func(tx *store.Tx) error {
			now := store.Tasks.Get(tx, t.ID).Copy()
			now.Status.State = state
			if state == api.TaskState_RUNNING {
				now.RunningAt = store.Timestamp(tx.Now())
			} else if state > api.TaskState_RUNNING {
				now.EndedAt = store.Timestamp(tx.Now())
				if state == api.TaskState_FAILED {
					now.Status.Err = "exit code 1"
				}
			}
			_, err := store.Tasks.Update(tx, now)
			return err
		})
	}
	return worked
}

// running returns the running tasks of a service, as SLOT@NODE:IMAGE.
func (w *world) running(service string) string {
	w.t.Helper()
	var all []string
	for _, t := range w.tasks(service) {
		if t.Status.State == api.TaskState_RUNNING {
			all = append(all, fmt.Sprintf("%d@%s:%s", t.Slot, t.NodeID, t.Spec.GetContainer().Image))
		}
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func (w *world) tasks(service string) []*api.Task {
	w.t.Helper()
	tasks, err := store.Tasks.FindAll(w.store.Root(), store.ByServiceID(service))
	if err != nil {
		w.t.Fatal(err)
	}
	return tasks
}

func (w *world) want(when, service, want string) {
	w.t.Helper()
	w.settle()
	if got := w.running(service); got != want {
		w.t.Errorf("%s: %s\nwant %s", when, got, want)
	}
}

func TestReplicated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a", "b")
		w.service("web", replicas(3))
		w.want("created", "web", "1@a:app:1 2@b:app:1 3@a:app:1")
		w.service("web", replicas(5))
		w.want("scaled up", "web", "1@a:app:1 2@b:app:1 3@a:app:1 4@b:app:1 5@a:app:1")
		w.service("web", replicas(2))
		w.want("scaled down", "web", "1@a:app:1 2@b:app:1")
		w.service("web", image("app:2"))
		w.pass(6 * time.Second)
		w.want("updated", "web", "1@a:app:2 2@b:app:2")
		w.node("b", func(n *api.Node) { n.Status.State = api.NodeStatus_DOWN })
		w.pass(6 * time.Second)
		if got := w.running("web"); !strings.Contains(got, "2@a:app:2") {
			t.Errorf("after a node is down: %s", got)
		}
		w.node("b", func(n *api.Node) { n.Status.State = api.NodeStatus_READY })
		w.pass(20 * time.Second)
		w.want("the node is back, and its old task has ended", "web", "1@a:app:2 2@a:app:2")
		w.node("a", func(n *api.Node) { n.Spec.Availability = api.NodeSpec_DRAIN })
		w.want("drained", "web", "1@b:app:2 2@b:app:2")
		w.update(func(tx *store.Tx) error { _, err := store.Services.Delete(tx, "web"); return err })
		w.settle()
		if left := w.tasks("web"); len(left) > 0 {
			t.Errorf("after the service was removed there are %v", left)
		}
	})
}

// Never more than one task is replaced at a time, and the old one ends before the new one runs.
func TestUpdateStopsFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a")
		w.service("web", func(s *api.ServiceSpec) {
			replicas(3)(s)
			s.Update = &api.UpdateConfig{Parallelism: 1, Monitor: types.DurationProto(0)}
		})
		w.settle()
		w.service("web", image("app:2"))
		for range 1000 {
			synctest.Wait()
			busy := 0
			for _, task := range w.tasks("web") {
				if task.Status.State == api.TaskState_RUNNING {
					busy++
				}
			}
			if busy < 2 || busy > 3 {
				t.Fatalf("%d tasks run", busy)
			}
			if !w.work() {
				break
			}
		}
		w.want("updated", "web", "1@a:app:2 2@a:app:2 3@a:app:2")
		w.service("web", func(s *api.ServiceSpec) {
			s.Task.GetContainer().PullOptions = &api.ContainerSpec_PullOptions{RegistryAuth: "new credentials"}
		})
		w.settle()
		if n := len(w.tasks("web")); n != 6 {
			t.Errorf("with new credentials there are %d tasks, want the 3 that run and the 3 before them", n)
		}
	})
}

func TestRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a")
		w.exit["crashes"] = api.TaskState_FAILED
		w.exit["ends"] = api.TaskState_COMPLETE
		w.service("crashing", func(s *api.ServiceSpec) { s.RestartMaxDelay = types.DurationProto(5 * time.Minute) })
		w.service("crashing", image("crashes"))
		w.service("done", func(s *api.ServiceSpec) {
			image("ends")(s)
			s.Task.Restart = &api.RestartPolicy{Condition: api.RestartPolicy_ON_FAILURE}
		})
		w.service("tried", func(s *api.ServiceSpec) {
			image("crashes")(s)
			s.Task.Restart = &api.RestartPolicy{Condition: api.RestartPolicy_ANY, MaxAttempts: 3, Delay: types.DurationProto(time.Second)}
		})
		started := map[string]time.Duration{}
		var pauses []time.Duration
		last := time.Duration(0)
		for began := time.Now(); time.Since(began) < 30*time.Minute; time.Sleep(time.Second) {
			w.settle()
			for _, task := range w.tasks("crashing") {
				if _, known := started[task.ID]; !known && task.Status.State == api.TaskState_FAILED {
					now := time.Since(began).Round(time.Second)
					started[task.ID] = now
					pauses, last = append(pauses, now-last), now
				}
			}
		}
		if len(pauses) < 6 || pauses[1] > 7*time.Second || pauses[2] <= pauses[1] || slices.Max(pauses) > 6*time.Minute {
			t.Errorf("a task that crashes was started after pauses of %v", pauses)
		}
		if n := len(w.tasks("crashing")); n > 4 {
			t.Errorf("%d tasks are kept", n)
		}
		if n := len(w.tasks("done")); n != 1 {
			t.Errorf("a task that is done was started %d times", n)
		}
		if tasks := w.tasks("tried"); len(tasks) != 4 || tasks[3].SlotState.Attempts != 3 || !tasks[3].SlotState.Final {
			t.Errorf("with 3 attempts and a history of 3, there are %v", tasks)
		}
	})
}

// Ended tasks take memory, too.
func TestHistoryNearTheTaskLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a")
		w.update(func(tx *store.Tx) error {
			c := store.Clusters.Get(tx, "c").Copy()
			c.Spec.Orchestration.MaxTasks = 4
			_, err := store.Clusters.Update(tx, c)
			return err
		})
		w.service("web", func(s *api.ServiceSpec) {
			replicas(4)(s)
			s.Update = &api.UpdateConfig{Monitor: types.DurationProto(0)}
		})
		for _, next := range []string{"app:2", "app:3", "app:4"} {
			w.settle()
			w.service("web", image(next))
		}
		w.settle()
		w.want("updated", "web", "1@a:app:4 2@a:app:4 3@a:app:4 4@a:app:4")
		if n := len(w.tasks("web")); n != 8 {
			t.Errorf("%d tasks are kept, want twice the limit", n)
		}
	})
}

// A task stays where it is while its node fits, whatever the constraints are, and moves when it does not.
func TestChangedConstraints(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a")
		w.service("web", replicas(1))
		w.want("without constraints", "web", "1@a:app:1")
		w.node("b", func(n *api.Node) { n.Spec.Annotations.Labels = map[string]string{"zone": "x"} })
		w.node("a", func(n *api.Node) { n.Spec.Annotations.Labels = map[string]string{"zone": "x"} })
		w.service("web", func(s *api.ServiceSpec) {
			s.Task.Placement = &api.Placement{Constraints: []string{"node.labels.zone==x"}}
		})
		w.want("with a constraint that its node meets", "web", "1@a:app:1")
		if n := len(w.tasks("web")); n != 1 {
			t.Errorf("there are %d tasks, want the first one only", n)
		}
		w.node("a", func(n *api.Node) { n.Spec.Annotations.Labels = nil })
		w.want("after its node lost the label", "web", "1@b:app:1")
	})
}

// A machine that is restarted is no reason to leave a service down, or to count that as one of its attempts.
func TestReboot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a")
		w.service("web", func(s *api.ServiceSpec) {
			s.Task.Restart = &api.RestartPolicy{Condition: api.RestartPolicy_ON_FAILURE, MaxAttempts: 1}
		})
		for range 4 {
			w.want("before the reboot", "web", "1@a:app:1")
			for _, task := range w.tasks("web") {
				if task.Status.State == api.TaskState_RUNNING {
					task = task.Copy()
					task.Status.State = api.TaskState_ORPHANED
					w.update(func(tx *store.Tx) error { _, err := store.Tasks.Update(tx, task); return err })
				}
			}
		}
		w.want("after the last one", "web", "1@a:app:1")
	})
}

func TestGlobal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a", "b")
		w.node("manager", func(n *api.Node) { n.ManagerStatus = &api.ManagerStatus{} })
		w.service("agent", func(s *api.ServiceSpec) {
			s.Mode = &api.ServiceSpec_Global{Global: &api.GlobalService{}}
			s.Task.Placement = &api.Placement{Constraints: []string{"node.labels.skip != yes"}}
		})
		w.want("created", "agent", "0@a:app:1 0@b:app:1")
		w.node("c", func(*api.Node) {})
		w.want("another node", "agent", "0@a:app:1 0@b:app:1 0@c:app:1")
		w.node("b", func(n *api.Node) { n.Spec.Annotations.Labels = map[string]string{"skip": "yes"} })
		w.want("a node no longer fits", "agent", "0@a:app:1 0@c:app:1")
		w.node("a", func(n *api.Node) { n.Spec.Availability = api.NodeSpec_PAUSE })
		w.service("agent", image("app:2"))
		w.settle()
		if got := w.running("agent"); !strings.Contains(got, "0@c:app:2") {
			t.Errorf("updated: %s", got)
		}
	})
}

// Nobody knows what becomes of tasks on a node that is down. After a day they are given up.
func TestLongDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a", "b")
		w.service("web", replicas(2))
		w.settle()
		w.node("a", func(n *api.Node) { n.Status.State = api.NodeStatus_DOWN })
		left := func() (n int) {
			w.settle()
			for _, task := range w.tasks("web") {
				if task.NodeID == "a" && task.Status.State == api.TaskState_RUNNING {
					n++
				}
			}
			return n
		}
		time.Sleep(23 * time.Hour)
		if n := left(); n != 1 {
			t.Errorf("after 23 hours, %d tasks are left", n)
		}
		time.Sleep(2 * time.Hour)
		if n := left(); n != 0 {
			t.Errorf("after 25 hours, %d tasks are left", n)
		}
		w.want("after that", "web", "1@b:app:1 2@b:app:1")
	})
}
