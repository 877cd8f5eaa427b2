package containerapi

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/server/call"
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
	hasTwin bool // another task has reported the same container ID

	mu      sync.Mutex
	audited []call.Event
}

func (w *world) serve(t *testing.T) *Server {
	s := storetest.NewLeader(t, "m", store.Options{ClusterID: "c", Clock: time.Now}).Auto(true).Store
	_, err := s.Update(t.Context(), func(tx *store.Tx) error {
		twin := w.task
		twin.ID = "twin"
		if !w.hasTwin {
			twin.Status.RuntimeStatus = nil
		}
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
		HasSession: func(string) bool { return false }, Full: func() {}, Carried: func(string, int) {},
		Audit: func(e call.Event) {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.audited = append(w.audited, e)
		},
	})
}

func newWorld() *world {
	return &world{
		cluster: api.Cluster{ID: "c", Format: store.Format},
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
		"a follower cannot":            func(w *world) { w.follows = true },
		"node n: is down":              func(w *world) { w.node.Status.State = api.NodeStatus_DOWN },
		"not connected to any manager": byContainer("web.1." + taskID),
		"container other.1.0123":       byContainer("other.1." + taskID),
		"container aaaa: not found":    byContainer("aaaa"),
		"several containers have":      func(w *world) { w.hasTwin, w.begin.TaskID, w.begin.Container = true, "", "aaaaaaaaaaaa" },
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

// No engine is connected, so a call that is accepted fails when it looks for the engine.
func TestEndedTask(t *testing.T) {
	const accepted, refused = "not connected to any manager", "has no running container"
	path := &holdfast.ContainerPath{Path: "/f"}
	copyFrom := &holdfast.ContainerBegin_CopyFrom{CopyFrom: path}
	inspect := &holdfast.ContainerBegin_Inspect{Inspect: &holdfast.ContainerInspect{}}
	for _, state := range []api.TaskState{api.TaskState_COMPLETE, api.TaskState_SHUTDOWN, api.TaskState_FAILED} {
		for _, c := range []struct {
			begin       holdfast.ContainerBegin
			noContainer bool
			want        string
		}{
			{begin: holdfast.ContainerBegin{TaskID: taskID, Operation: copyFrom}, want: accepted},
			{begin: holdfast.ContainerBegin{TaskID: taskID, Operation: inspect}, want: accepted},
			{begin: holdfast.ContainerBegin{Container: "aaaaaaaaaaaa", Operation: inspect}, want: refused},
			{begin: holdfast.ContainerBegin{Container: "aaaaaaaaaaaa", Operation: copyFrom}, want: accepted},
			{begin: holdfast.ContainerBegin{TaskID: taskID, Operation: &holdfast.ContainerBegin_Stat{Stat: path}}, want: accepted},
			{begin: holdfast.ContainerBegin{TaskID: taskID, Operation: &holdfast.ContainerBegin_CopyTo{}}, want: refused},
			{begin: holdfast.ContainerBegin{TaskID: taskID, Operation: copyFrom}, noContainer: true, want: "ended without a container"},
		} {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld()
				w.task.Status.State = state
				if c.noContainer {
					w.task.Status.RuntimeStatus = nil
				}
				if err := w.serve(t).Open(caller{begin: &c.begin}); err == nil || !strings.Contains(err.Error(), c.want) {
					t.Errorf("%v, %v: got %v, want %q", state, &c.begin, err, c.want)
				}
				if len(w.audited) != 1 || w.audited[0].Err == nil {
					t.Errorf("%v, %v: the audit log has %v", state, &c.begin, w.audited)
				}
			})
		}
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
