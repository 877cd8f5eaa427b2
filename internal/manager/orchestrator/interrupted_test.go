package orchestrator_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/orchestrator"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// interrupted is a store that something else changes between a plan and its write.
type interrupted struct {
	*store.MemoryStore
	first func()
}

func (s *interrupted) Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error) {
	if first := s.first; first != nil {
		s.first = nil
		first()
	}
	return s.MemoryStore.Update(ctx, fn)
}

// task creates a task that needs 3 of the 4 CPUs of a node.
func (w *world) task(service, node string, state api.TaskState) {
	w.t.Helper()
	w.update(func(tx *store.Tx) error {
		_, err := store.Tasks.Create(tx, &api.Task{
			ServiceID: service, Slot: 1, NodeID: node, DesiredState: api.TaskState_RUNNING, Status: api.TaskStatus{State: state},
			Spec: api.TaskSpec{Resources: &api.ResourceRequirements{Reservations: &api.Resources{NanoCPUs: 3e9}}},
		})
		return err
	})
}

// A plan that no longer fits the state is not written, but made again. A new leader may not know yet what the last one has written.
func TestPlansThatAreTooOld(t *testing.T) {
	for name, c := range map[string]struct {
		scheduler bool // has a task to place
		meanwhile func(w *world)
		tasks     int // of the service, after the first attempt
	}{
		"the service wants fewer tasks":   {false, func(w *world) { w.service("web", replicas(1)) }, 0},
		"the last leader created a task":  {false, func(w *world) { w.task("web", "", api.TaskState_PENDING) }, 1},
		"the node is drained":             {true, func(w *world) { w.node("a", func(n *api.Node) { n.Spec.Availability = api.NodeSpec_DRAIN }) }, 1},
		"the last leader filled the node": {true, func(w *world) { w.task("other", "a", api.TaskState_ASSIGNED) }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newStore(t, "a")
				w.service("web", replicas(2))
				s := &interrupted{w.store, func() { c.meanwhile(w) }}
				var task leader.Task = &orchestrator.Services{Store: s, ClusterID: "c", Clock: time.Now}
				if c.scheduler {
					w.task("web", "", api.TaskState_PENDING)
					task = &orchestrator.Scheduler{Store: s, ClusterID: "c", Clock: time.Now}
				}
				if again, err := task.Run(t.Context(), leader.Changes{All: true}); err != nil || again == 0 {
					t.Errorf("it wants to run again after %v, %v", again, err)
				}
				tasks := w.tasks("web")
				if len(tasks) != c.tasks {
					t.Errorf("there are %d tasks, want %d", len(tasks), c.tasks)
				}
				for _, task := range tasks {
					if task.NodeID != "" {
						t.Errorf("a task is on node %s", task.NodeID)
					}
				}
			})
		})
	}
}

// The next task of a place waits until the last one has ended, for whatever reason that ends.
func TestPlacesAreLeftFirst(t *testing.T) {
	for name, change := range map[string]func(w *world){
		"drained": func(w *world) { w.node("a", func(n *api.Node) { n.Spec.Availability = api.NodeSpec_DRAIN }) },
		"scaled down and up": func(w *world) {
			w.service("web", replicas(0))
			synctest.Wait()
			w.service("web", replicas(1))
		},
		"updated twice": func(w *world) {
			w.service("web", image("app:2"))
			synctest.Wait()
			w.service("web", image("app:3"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, "a")
				w.service("web", replicas(1))
				w.settle()
				w.node("b", func(*api.Node) {})
				change(w)
				synctest.Wait()
				for _, task := range w.tasks("web") {
					if task.Status.State != api.TaskState_RUNNING && task.DesiredState == api.TaskState_RUNNING {
						t.Error("a task may start before the last one has ended")
					}
				}
				w.settle()
				if n := len(w.tasks("web")); n < 1 || w.running("web") == "" {
					t.Errorf("%d tasks, running %q", n, w.running("web"))
				}
			})
		})
	}
}

// A task that has done its work is not started again when its node is drained. Nor does it hold up an update.
func TestDoneTasks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a")
		w.exit["ends"] = api.TaskState_COMPLETE
		w.service("job", func(s *api.ServiceSpec) {
			s.GetReplicated().Replicas = 2
			s.Task.Restart = &api.RestartPolicy{Condition: api.RestartPolicy_ON_FAILURE}
		})
		w.settle()
		w.service("job", image("ends"))
		w.want("updated to an image that ends", "job", "")
		before := len(w.tasks("job"))
		w.node("b", func(*api.Node) {})
		w.node("a", func(n *api.Node) { n.Spec.Availability = api.NodeSpec_DRAIN })
		w.settle()
		if after := len(w.tasks("job")); after != before {
			t.Errorf("there were %d tasks, and after the node is drained %d", before, after)
		}
	})
}

// The tasks of one change may be too large for one transaction.
func TestLargeTasks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a")
		w.service("web", func(s *api.ServiceSpec) {
			s.GetReplicated().Replicas = 300
			s.Task.GetContainer().Env = []string{"PROFILE=" + strings.Repeat("x", 20<<10)}
		})
		synctest.Wait()
		tasks := w.tasks("web")
		if len(tasks) != 300 || slices.ContainsFunc(tasks, func(t *api.Task) bool { return t.NodeID == "" }) {
			t.Errorf("there are %d tasks, or some have no node", len(tasks))
		}
	})
}

// A node that is paused in the middle of an update still runs the task that it has got.
func TestPausedDuringUpdate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a")
		w.service("agent", func(s *api.ServiceSpec) { s.Mode = &api.ServiceSpec_Global{Global: &api.GlobalService{}} })
		w.settle()
		w.service("agent", image("app:2"))
		synctest.Wait()
		w.node("a", func(n *api.Node) { n.Spec.Availability = api.NodeSpec_PAUSE })
		w.want("paused", "agent", "0@a:app:2")
	})
}

// Each task of a global service with a network also changes its node.
func TestManyNodesOnNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const nodes = 450
		w := newWorld(t)
		for i := range nodes {
			w.node(fmt.Sprint("node", i), func(*api.Node) {})
		}
		w.update(func(tx *store.Tx) error {
			_, err := rules.CreateNetwork(tx, &api.NetworkSpec{Annotations: api.Annotations{Name: "wide"}, IPAM: &api.IPAMOptions{
				Configs: []*api.IPAMConfig{{Subnet: "10.9.0.0/16"}},
			}})
			return err
		})
		w.update(func(tx *store.Tx) error {
			_, err := rules.CreateService(tx, &api.ServiceSpec{
				Annotations: api.Annotations{Name: "agent"}, Mode: &api.ServiceSpec_Global{Global: &api.GlobalService{}}, Task: api.TaskSpec{
					Runtime:  &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "app:1"}},
					Networks: []*api.NetworkAttachmentConfig{{Target: "wide"}},
				},
			})
			return err
		})
		synctest.Wait()
		tasks, err := store.Tasks.FindAll(w.store.Root(), store.ByTaskState(api.TaskState_ASSIGNED))
		if err != nil || len(tasks) != nodes {
			t.Errorf("%d tasks are assigned, %v", len(tasks), err)
		}
	})
}

// Each node has a port once, also for a service that changes its ports while a task waits.
func TestHostPorts(t *testing.T) {
	publish := func(port uint32) func(*api.ServiceSpec) {
		return func(s *api.ServiceSpec) {
			s.Endpoint = &api.EndpointSpec{Ports: []*api.PortConfig{{TargetPort: 80, PublishedPort: port, PublishMode: api.PortConfig_HOST}}}
		}
	}
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a")
		w.service("first", publish(80))
		w.service("second", publish(81))
		w.settle()
		w.service("third", publish(80))
		w.want("the port is taken", "third", "")
		w.service("third", publish(81))
		w.want("another one is taken, too", "third", "")
		w.service("third", publish(82))
		w.want("a free port", "third", "1@a:app:1")
	})
}

// The task of an attached container is removed once it has ended, even if it was reported twice, and changes once more before that.
func TestDetachedTasks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newStore(t, "a")
		report := func(message string) state.Change {
			now := store.Tasks.Get(w.store.Root(), "t").Copy()
			now.Status.State, now.Status.Message = api.TaskState_FAILED, message
			w.update(func(tx *store.Tx) error { _, err := store.Tasks.Update(tx, now); return err })
			return state.Change{Kind: holdfast.Kind_KIND_TASK, New: store.Tasks.Get(w.store.Root(), "t")}
		}
		w.update(func(tx *store.Tx) error {
			_, err := store.Tasks.Create(tx, &api.Task{ID: "t", NodeID: "a", Spec: api.TaskSpec{Runtime: &api.TaskSpec_Attachment{
				Attachment: &api.NetworkAttachmentSpec{ContainerID: "c"},
			}}})
			return err
		})
		s := &interrupted{MemoryStore: w.store}
		services := &orchestrator.Services{Store: s, ClusterID: "c", Clock: time.Now}
		changes, reported := leader.Changes{}, false // the controllers have just been enabled
		for range 3 {
			if _, err := services.Run(t.Context(), changes); err != nil {
				t.Fatal(err)
			}
			if changes = (leader.Changes{}); !reported {
				reported = true
				changes.Objects = []state.Change{report("once"), report("twice")}
				s.first = func() { report("and again") }
			}
		}
		if task := store.Tasks.Get(w.store.Root(), "t"); task != nil {
			t.Errorf("there is still %v", task)
		}
	})
}
