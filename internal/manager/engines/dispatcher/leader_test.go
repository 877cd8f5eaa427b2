package dispatcher_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/engines/dispatcher"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// behind is the store of a new leader that has not applied all revisions yet.
type behind struct {
	*store.MemoryStore
	root store.ReadTx
}

func (b behind) Root() store.ReadTx { return b.root }

// A node may join through another manager just before the leader changes. The new leader must record what it says of itself.
func TestNewLeaderRecordsNewNode(t *testing.T) {
	s := storetest.New(t)
	before := s.Root()
	if _, err := s.Update(t.Context(), func(tx *store.Tx) error {
		_, err := store.Nodes.Create(tx, &api.Node{ID: "n"})
		return err
	}); err != nil {
		t.Fatal(err)
	}
	l := &dispatcher.Leader{Store: behind{s, before}, ClusterID: cluster, Clock: time.Now}
	report := &holdfast.NodeReport{NodeID: "n", Description: &api.NodeDescription{Hostname: "host"}}
	if _, err := l.Report(t.Context(), &holdfast.WorkersReport{Nodes: []*holdfast.NodeReport{report}}); err != nil {
		t.Fatal(err)
	}
	if n := store.Nodes.Get(s.Root(), "n"); n.Description.GetHostname() != "host" || n.Status.State != api.NodeStatus_READY {
		t.Errorf("the node is %v", n)
	}
}

// Many reports of large tasks do not fit into one transaction.
func TestReportsOfLargeTasks(t *testing.T) {
	s := storetest.New(t)
	r := &holdfast.WorkersReport{}
	for range 300 {
		var id string
		if _, err := s.Update(t.Context(), func(tx *store.Tx) error {
			made, err := store.Tasks.Create(tx, &api.Task{NodeID: "n", Spec: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{
				Env: []string{strings.Repeat("x", 20<<10)},
			}}}})
			id = made.GetID()
			return err
		}); err != nil {
			t.Fatal(err)
		}
		r.Tasks = append(r.Tasks, &holdfast.TaskReport{TaskID: id, NodeID: "n", Status: &api.TaskStatus{State: api.TaskState_RUNNING}})
	}
	l := &dispatcher.Leader{Store: s, ClusterID: cluster, Clock: time.Now}
	if _, err := l.Report(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	for _, report := range r.Tasks {
		if state := store.Tasks.Get(s.Root(), report.TaskID).Status.State; state != api.TaskState_RUNNING {
			t.Fatalf("a task is %v", state)
		}
	}
}

// What one engine sends is bounded, so that it cannot hold up the reports of others.
func TestLongReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		w := f.join("n")
		w.begin()
		f.assign("t", "n")
		f.assign("other", "elsewhere")
		for _, id := range []string{"t", "other", "unknown"} {
			if _, err := w.client.UpdateTaskStatus(w.ctx, &api.UpdateTaskStatusRequest{
				SessionID: w.session.SessionID, Updates: []*api.UpdateTaskStatusRequest_TaskStatusUpdate{{TaskID: id, Status: &api.TaskStatus{
					State: api.TaskState_FAILED, Err: strings.Repeat("x", 1<<20),
				}}},
			}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Second)
		if s := f.task("t").Status; s.State != api.TaskState_FAILED || !strings.Contains(s.Err, "too long") {
			t.Errorf("the task's status is %.100s", s.String())
		}
		if s := f.task("other").Status; s.State != api.TaskState_ASSIGNED {
			t.Errorf("the status of a task on another node is %v", s)
		}
		stream, err := w.client.Session(w.ctx, &api.SessionRequest{Description: &api.NodeDescription{Hostname: strings.Repeat("x", 1<<20)}})
		if err == nil {
			_, err = stream.Recv()
		}
		if err == nil || !strings.Contains(err.Error(), "description") {
			t.Errorf("a session with a long description: %v", err)
		}
	})
}
