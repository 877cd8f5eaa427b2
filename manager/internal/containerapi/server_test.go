package containerapi

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/call"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

const taskID = "0123456789abcdefghijklmno"

// caller sends one request, and discards all responses.
type caller struct {
	grpc.ServerStream
	begin *holdfast.ContainerBegin
}

func (c caller) Context() context.Context               { return context.Background() }
func (c caller) Send(*holdfast.ContainerResponse) error { return nil }
func (c caller) Recv() (*holdfast.ContainerRequest, error) {
	return &holdfast.ContainerRequest{Begin: c.begin}, nil
}

// world is the state in which a call is made.
type world struct {
	cluster api.Cluster
	node    api.Node
	task    api.Task
	begin   *holdfast.ContainerBegin
	follows bool
}

func (w *world) serve(t *testing.T) *Server {
	s := storetest.NewLeader(t, "m", store.Options{ClusterID: "c", Clock: time.Now}).Auto(true).Store
	_, err := s.Update(t.Context(), func(tx *store.Tx) error {
		twin := w.task
		twin.ID = "twin"
		_, a := store.Clusters.Create(tx, &w.cluster)
		_, b := store.Nodes.Create(tx, &w.node)
		_, c := store.Tasks.Create(tx, &w.task)
		_, d := store.Tasks.Create(tx, &twin)
		return errors.Join(a, b, c, d)
	})
	if err != nil {
		t.Fatal(err)
	}
	return New(Config{
		Root: s.Root, Read: func(context.Context) (store.ReadTx, error) { return s.Root(), nil }, ClusterID: "c", Follows: w.follows,
		HasSession: func(string) bool { return false }, Audit: func(call.Event) {}, Full: func() {}, Carried: func(string, int) {},
	})
}

func newWorld() *world {
	return &world{
		cluster: api.Cluster{ID: "c", Format: store.FormatExec},
		node:    api.Node{ID: "n", Status: api.NodeStatus{State: api.NodeStatus_READY}},
		task: api.Task{
			ID: taskID, NodeID: "n", Slot: 1, ServiceAnnotations: api.Annotations{Name: "web"},
			Spec: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{}}},
			Status: api.TaskStatus{
				State:         api.TaskState_RUNNING,
				RuntimeStatus: &api.TaskStatus_Container{Container: &api.ContainerStatus{ContainerID: strings.Repeat("a", 64)}},
			},
		},
		begin: &holdfast.ContainerBegin{TaskID: taskID, Operation: &holdfast.ContainerBegin_Top{Top: &holdfast.ContainerTop{}}},
	}
}

func TestRefusals(t *testing.T) {
	byContainer := func(name string) func(*world) {
		return func(w *world) { w.begin.TaskID, w.begin.Container = "", name }
	}
	for want, change := range map[string]func(*world){
		"must select an operation":     func(w *world) { w.begin = nil },
		"either task_id or container":  func(w *world) { w.begin.Container = "abc" },
		"command: is empty":            func(w *world) { w.begin.Operation = &holdfast.ContainerBegin_Exec{Exec: &holdfast.ContainerExec{}} },
		"task other: not found":        func(w *world) { w.begin.TaskID = "other" },
		"its state is failed":          func(w *world) { w.task.Status.State = api.TaskState_FAILED },
		"invalid container ID":         func(w *world) { w.task.Status.GetContainer().ContainerID = "db" },
		"turned off":                   func(w *world) { w.cluster.Spec.DisableExec = true },
		"need cluster format 3":        func(w *world) { w.cluster.Format = 2 },
		"a follower cannot":            func(w *world) { w.follows = true },
		"node n: is down":              func(w *world) { w.node.Status.State = api.NodeStatus_DOWN },
		"not connected to any manager": byContainer("web.1." + taskID),
		"container other.1.0123":       byContainer("other.1." + taskID),
		"container aaaa: not found":    byContainer("aaaa"),
		"several containers have":      byContainer("aaaaaaaaaaaa"),
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld()
			change(w)
			if err := w.serve(t).Open(caller{begin: w.begin}); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		})
	}
}

func TestStreamsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		s := w.serve(t)
		for range maxStreams {
			go s.Open(caller{begin: w.begin}) //nolint:errcheck // it waits in vain for the engine to connect
		}
		synctest.Wait()
		if err := s.Open(caller{begin: w.begin}); !errkind.Is(err, errkind.Limit) {
			t.Errorf("got %v, want a limit", err)
		}
		time.Sleep(2 * patience)
		if err := s.Open(caller{begin: w.begin}); errkind.Is(err, errkind.Limit) {
			t.Errorf("after the other calls have ended: %v", err)
		}
	})
}
