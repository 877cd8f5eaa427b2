package controlapi_test

import (
	"testing"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

func TestTasksOnANodeThatIsDownDoNotLookAlive(t *testing.T) {
	r := newFixture(t)
	setState := func(state api.NodeStatus_State) {
		r.write(func(tx *store.Tx) error {
			n := store.Nodes.Get(tx, "lost").Copy()
			n.Status.State = state
			_, err := store.Nodes.Update(tx, n)
			return err
		})
	}
	r.write(func(tx *store.Tx) error {
		for _, name := range []string{"lost", "steady"} {
			if _, err := store.Nodes.Create(tx, &api.Node{ID: name, Status: api.NodeStatus{State: api.NodeStatus_READY}}); err != nil {
				return err
			}
			if _, err := store.Tasks.Create(tx, &api.Task{
				ID: name, Annotations: named(name), NodeID: name,
				DesiredState: api.TaskState_RUNNING, Status: api.TaskStatus{State: api.TaskState_RUNNING},
			}); err != nil {
				return err
			}
		}
		return nil
	})
	wantListed := func(state api.TaskState, want string) {
		t.Helper()
		resp, err := r.ListTasks(r.ctx, &api.ListTasksRequest{Filters: &api.ListTasksRequest_Filters{DesiredStates: []api.TaskState{state}}})
		if got := names(resp.GetTasks(), kinds.TaskName); err != nil || got != want {
			t.Errorf("with the desired state %s: %q, %v; want %q", state, got, err, want)
		}
		for _, task := range resp.GetTasks() {
			one, err := r.GetTask(r.ctx, &api.GetTaskRequest{TaskID: task.ID})
			if err != nil || task.DesiredState != state || one.Task.DesiredState != state {
				t.Errorf("with the desired state %s, the list has %v, and GetTask returns %v, %v", state, task, one, err)
			}
		}
	}
	wantListed(api.TaskState_RUNNING, "lost steady")

	setState(api.NodeStatus_DOWN)
	wantListed(api.TaskState_RUNNING, "steady")
	wantListed(api.TaskState_SHUTDOWN, "lost")
	if stored := store.Tasks.Get(r.store.Root(), "lost"); stored.DesiredState != api.TaskState_RUNNING {
		t.Errorf("the stored task is %v", stored)
	}

	setState(api.NodeStatus_READY)
	wantListed(api.TaskState_RUNNING, "lost steady")
	wantListed(api.TaskState_SHUTDOWN, "")
}
