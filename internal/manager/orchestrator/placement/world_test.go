package placement

import (
	"context"
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// world is a store with a scheduler. The tests play the reconciler and the engines.
type world struct {
	*store.MemoryStore
	t         testing.TB
	scheduler Scheduler
	updates   int    // the transactions that the scheduler has begun
	meanwhile func() // runs between each plan and its transaction
}

func newWorld(t testing.TB, nodes ...string) *world {
	w := &world{t: t, MemoryStore: storetest.NewLoop(t, store.Options{Clock: time.Now}).Store}
	create(w, store.Clusters, &api.Cluster{ID: "c", Format: store.Format})
	for _, id := range nodes {
		create(w, store.Nodes, newNode(id))
	}
	return w
}

func newNode(id string) *api.Node {
	return &api.Node{
		ID: id, Status: api.NodeStatus{State: api.NodeStatus_READY},
		Description: &api.NodeDescription{Hostname: id, Resources: &api.Resources{NanoCPUs: 4}},
	}
}

func (w *world) Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error) {
	if w.updates++; w.meanwhile != nil {
		w.meanwhile()
	}
	return w.MemoryStore.Update(ctx, fn)
}

func (w *world) must(fn func(*store.Tx) error) {
	w.t.Helper()
	if _, err := w.MemoryStore.Update(w.t.Context(), fn); err != nil {
		w.t.Fatal(err)
	}
}

func create[T kinds.Typed[T]](w *world, table *store.Table[T], o T) {
	w.t.Helper()
	w.must(func(tx *store.Tx) error { _, err := table.Create(tx, o); return err })
}

func change[T kinds.Typed[T]](w *world, table *store.Table[T], id string, edit func(T)) {
	w.t.Helper()
	o := table.Get(w.Root(), id).Copy()
	edit(o)
	w.must(func(tx *store.Tx) error { _, err := table.Update(tx, o); return err })
}

func remove[T kinds.Typed[T]](w *world, table *store.Table[T], id string) {
	w.t.Helper()
	w.must(func(tx *store.Tx) error { _, err := table.Delete(tx, id); return err })
}

func (w *world) service(id string, edits ...func(*api.ServiceSpec)) {
	s := &api.Service{ID: id, Spec: api.ServiceSpec{
		Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{}},
		Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "app:1"}}},
	}}
	for _, edit := range edits {
		edit(&s.Spec)
	}
	create(w, store.Services, s)
}

// task creates a pending task. Its ID begins with that of its service and a dot.
func (w *world) task(id string, edits ...func(*api.Task)) {
	service, _, _ := strings.Cut(id, ".")
	t := &api.Task{
		ID: id, ServiceID: service, Slot: 1, Spec: store.Services.Get(w.Root(), service).Spec.Task,
		DesiredState: api.TaskState_RUNNING, Status: api.TaskStatus{State: api.TaskState_PENDING},
	}
	for _, edit := range edits {
		edit(t)
	}
	create(w, store.Tasks, t)
}

func (w *world) run(s *Scheduler) {
	w.t.Helper()
	for range 100 {
		if more, err := s.Run(w.t.Context(), w, nil, time.Now()); err != nil {
			w.t.Fatal(err)
		} else if !more {
			return
		}
	}
	w.t.Fatal("the scheduler does not come to rest")
}

// settle runs the scheduler, and checks that the one of a new leader would have nothing to add.
func (w *world) settle() {
	w.t.Helper()
	w.run(&w.scheduler)
	before := w.Root().Revision()
	if w.run(&Scheduler{}); w.Root().Revision() != before {
		w.t.Fatal("a new scheduler writes, though nothing has changed")
	}
}

// want checks that a task is "on NODE", or has a text in its reason.
func (w *world) want(id, want string) *api.Task {
	w.t.Helper()
	w.settle()
	t := store.Tasks.Get(w.Root(), id)
	if task.Assigned(t) && want != "on "+t.NodeID || !task.Assigned(t) && !strings.Contains(t.Status.Err, want) {
		w.t.Errorf("%s is %v on %q (%s), want: %s", id, t.Status.State, t.NodeID, t.Status.Err, want)
	}
	return t
}

func cpus(n int64) func(*api.ServiceSpec) {
	return func(s *api.ServiceSpec) {
		s.Task.Resources = &api.ResourceRequirements{Reservations: &api.Resources{NanoCPUs: n}}
	}
}

func port80(s *api.ServiceSpec) {
	s.Endpoint = &api.EndpointSpec{Ports: []*api.PortConfig{{PublishedPort: 80, PublishMode: api.PortConfig_HOST}}}
}

func volume(driver string) func(*api.ServiceSpec) {
	return func(s *api.ServiceSpec) {
		options := &api.Mount_VolumeOptions{DriverConfig: &api.Driver{Name: driver}}
		s.Task.GetContainer().Mounts = []*api.Mount{{Type: api.Mount_VOLUME, Source: "data", VolumeOptions: options}}
	}
}

func network(id string) func(*api.ServiceSpec) {
	return func(s *api.ServiceSpec) {
		s.Task.Networks = append(s.Task.Networks, &api.NetworkAttachmentConfig{Target: id})
	}
}

func (w *world) network(id, subnet string) {
	create(w, store.Networks, &api.Network{ID: id, Spec: api.NetworkSpec{
		Annotations: api.Annotations{Name: id}, IPAM: &api.IPAMOptions{Configs: []*api.IPAMConfig{{Subnet: subnet}}},
	}})
}

func runsOn(node string) func(*api.Task) {
	return func(t *api.Task) {
		t.NodeID, t.Status.State, t.RunningAt = node, api.TaskState_RUNNING, store.Timestamp(time.Now())
	}
}

func home(node string) func(*api.Task) {
	return func(t *api.Task) { t.SlotState = &api.SlotState{Home: node} }
}

func stopping(t *api.Task) { t.DesiredState = api.TaskState_SHUTDOWN }

func stopped(t *api.Task) {
	t.DesiredState, t.Status.State = api.TaskState_SHUTDOWN, api.TaskState_SHUTDOWN
}

func isDown(n *api.Node) { n.Status.State = api.NodeStatus_DOWN }
