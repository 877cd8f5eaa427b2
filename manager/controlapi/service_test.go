package controlapi_test

import (
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

func TestUpdateAndRollback(t *testing.T) {
	r := newFixture(t)
	s := r.create(serviceSpec("web"))
	spec := s.Spec.Copy()
	spec.GetReplicated().Replicas = 7
	req := &api.UpdateServiceRequest{ServiceID: s.ID, ServiceVersion: &s.Meta.Version, Spec: spec}
	up, err := r.UpdateService(r.ctx, req)
	if err != nil || up.Service.Spec.GetReplicated().Replicas != 7 {
		t.Fatalf("%v, %v", up, err)
	}
	_, err = r.UpdateService(r.ctx, req)
	want(t, err, errkind.OutOfSequence, "version")
	back, err := r.UpdateService(r.ctx, &api.UpdateServiceRequest{
		ServiceID: s.ID, ServiceVersion: &up.Service.Meta.Version, Spec: spec,
		Rollback: api.UpdateServiceRequest_PREVIOUS,
	})
	if err != nil || !back.Service.Spec.Equal(&s.Spec) {
		t.Fatalf("%v, %v", back, err)
	}
	req.Rollback = 9
	_, err = r.UpdateService(r.ctx, req)
	want(t, err, errkind.Invalid, "rollback")
}

func TestDefaultsAreFilledInWhenAsked(t *testing.T) {
	r := newFixture(t)
	s := r.create(serviceSpec("web"))
	for _, insert := range []bool{true, false} {
		resp, err := r.GetService(r.ctx, &api.GetServiceRequest{ServiceID: s.ID, InsertDefaults: insert})
		if err != nil {
			t.Fatal(err)
		}
		if got := resp.Service.Spec.Update != nil; got != insert {
			t.Errorf("asked %v: update config %v", insert, resp.Service.Spec.Update)
		}
	}
}

// A repeated request gets the object that its first run created, whatever happened to the object since.
func TestReplay(t *testing.T) {
	r := newFixture(t)
	ctx := state.WithRequest(r.ctx, state.Request{ID: "0.abcdefghijklmnop", Digest: []byte("d"), Caller: "c"})
	req := &api.CreateServiceRequest{Spec: serviceSpec("web")}
	first, err := r.CreateService(ctx, req)
	if err != nil {
		t.Fatal(err)
	}
	s := first.Service
	spec := s.Spec.Copy()
	spec.GetReplicated().Replicas = 9
	_, err = r.UpdateService(r.ctx, &api.UpdateServiceRequest{ServiceID: s.ID, ServiceVersion: &s.Meta.Version, Spec: spec})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.RemoveService(r.ctx, &api.RemoveServiceRequest{ServiceID: s.ID}); err != nil {
		t.Fatal(err)
	}
	again, err := r.CreateService(ctx, req)
	if err != nil || !again.Service.Equal(s) {
		t.Errorf("%v, %v", again, err)
	}
}

func TestServiceStatuses(t *testing.T) {
	r := newFixture(t)
	replicated := r.create(serviceSpec("replicated"))
	global := serviceSpec("global")
	global.Mode = &api.ServiceSpec_Global{Global: &api.GlobalService{}}
	onAll := r.create(global)
	job := serviceSpec("job")
	job.Mode = &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{MaxConcurrent: 3, TotalCompletions: 4}}
	toEnd := r.create(job)
	globalJob := serviceSpec("global-job")
	globalJob.Mode = &api.ServiceSpec_GlobalJob{GlobalJob: &api.GlobalJob{}}
	everywhere := r.create(globalJob)

	running, complete, down := api.TaskState_RUNNING, api.TaskState_COMPLETE, api.TaskState_SHUTDOWN
	r.write(func(tx *store.Tx) error {
		for _, c := range []struct {
			s              *api.Service
			desired, state api.TaskState
			earlier        bool
		}{
			{replicated, running, running, false},
			{replicated, running, api.TaskState_PENDING, false},
			{replicated, down, down, false},
			{onAll, running, running, false},
			{onAll, running, api.TaskState_PREPARING, false},
			{onAll, down, running, false},
			{toEnd, complete, complete, false},
			{toEnd, complete, complete, false},
			{toEnd, complete, running, false},
			{toEnd, complete, complete, true},
			{everywhere, complete, complete, false},
			{everywhere, complete, running, false},
		} {
			task := &api.Task{Spec: c.s.Spec.Task, ServiceID: c.s.ID, DesiredState: c.desired, Status: api.TaskStatus{State: c.state}}
			if c.s.JobStatus != nil {
				task.JobIteration = c.s.JobStatus.JobIteration.Copy()
			}
			if c.earlier {
				task.JobIteration = &api.Version{Index: 77}
			}
			if _, err := rules.CreateTask(tx, task); err != nil {
				return err
			}
		}
		// A task on a node that is down is not known to run.
		gone, err := store.Nodes.Create(tx, &api.Node{Status: api.NodeStatus{State: api.NodeStatus_DOWN}})
		if err != nil {
			return err
		}
		_, err = store.Tasks.Create(tx, &api.Task{
			ServiceID: replicated.ID, NodeID: gone.ID, Spec: replicated.Spec.Task, DesiredState: running, Status: api.TaskStatus{State: running},
		})
		return err
	})
	type status = api.ListServiceStatusesResponse_ServiceStatus
	wanted := []*status{
		{ServiceID: toEnd.ID, DesiredTasks: 2, RunningTasks: 1, CompletedTasks: 2},
		{ServiceID: "nothing"},
		{ServiceID: replicated.ID, DesiredTasks: 2, RunningTasks: 1},
		{ServiceID: onAll.ID, DesiredTasks: 2, RunningTasks: 2},
		{ServiceID: everywhere.ID, DesiredTasks: 1, RunningTasks: 1, CompletedTasks: 1},
	}
	req := &api.ListServiceStatusesRequest{}
	for _, s := range wanted {
		req.Services = append(req.Services, s.ServiceID)
	}
	resp, err := r.ListServiceStatuses(r.ctx, req)
	if err != nil {
		t.Fatal(err)
	}
	for i, s := range wanted {
		if !resp.Statuses[i].Equal(s) {
			t.Errorf("got %v, want %v", resp.Statuses[i], s)
		}
	}
	req.Notes = true
	if resp, err = r.ListServiceStatuses(r.ctx, req); err != nil {
		t.Fatal(err)
	}
	for i, s := range wanted {
		want := ""
		if s.ServiceID == replicated.ID {
			want = "1 task is pending."
		}
		if got := resp.Statuses[i].Note; got != want {
			t.Errorf("the note of %v is %q, want %q", s, got, want)
		}
	}
}

// The status follows a node that goes down and comes back, and has a note for more tasks than are looked at.
func TestStatusOfALargeService(t *testing.T) {
	r := newFixture(t)
	s := r.create(serviceSpec("web"))
	var node *api.Node
	r.write(func(tx *store.Tx) (err error) {
		if node, err = store.Nodes.Create(tx, &api.Node{}); err != nil {
			return err
		}
		for i := 0; i <= 300 && err == nil; i++ {
			task := &api.Task{ServiceID: s.ID, DesiredState: api.TaskState_RUNNING, Status: api.TaskStatus{State: api.TaskState_PENDING, Err: "no node"}}
			if i == 0 {
				task.NodeID, task.Status = node.ID, api.TaskStatus{State: api.TaskState_RUNNING}
			}
			_, err = store.Tasks.Create(tx, task)
		}
		return err
	})
	for _, state := range []api.NodeStatus_State{api.NodeStatus_READY, api.NodeStatus_DOWN, api.NodeStatus_DOWN, api.NodeStatus_READY} {
		r.write(func(tx *store.Tx) error {
			n := store.Nodes.Get(tx, node.ID).Copy()
			n.Status.State = state
			_, err := store.Nodes.Update(tx, n)
			return err
		})
		resp, err := r.ListServiceStatuses(r.ctx, &api.ListServiceStatusesRequest{Services: []string{s.ID}, Notes: true})
		if err != nil {
			t.Fatal(err)
		}
		if got := resp.Statuses[0]; (got.RunningTasks == 1) != (state == api.NodeStatus_READY) ||
			got.Note != "300 tasks are pending. For example, 1 task is pending: no node." {
			t.Errorf("the node is %v, and the status is %v", state, got)
		}
	}
}

func TestNoteNamesANodeUnambiguously(t *testing.T) {
	r := newFixture(t)
	spec := serviceSpec("db")
	spec.NodeLoss = &api.NodeLoss{Wait: true}
	s := r.create(spec)
	addNode := func(id string, state api.NodeStatus_State) {
		r.write(func(tx *store.Tx) error {
			n := &api.Node{ID: id, Description: &api.NodeDescription{Hostname: "host"}, Status: api.NodeStatus{State: state}}
			_, err := store.Nodes.Create(tx, n)
			return err
		})
	}
	wantCommand := func(want string) {
		t.Helper()
		resp, err := r.ListServiceStatuses(r.ctx, &api.ListServiceStatusesRequest{Services: []string{s.ID}, Notes: true})
		if err != nil || !strings.Contains(resp.Statuses[0].Note, want) {
			t.Errorf("got %v, %v, want a note with %q", resp, err, want)
		}
	}
	addNode("former", api.NodeStatus_DOWN)
	r.write(func(tx *store.Tx) error {
		_, err := store.Tasks.Create(tx, &api.Task{
			ServiceID: s.ID, Slot: 1, NodeID: "former", Spec: s.Spec.Task,
			DesiredState: api.TaskState_RUNNING, Status: api.TaskStatus{State: api.TaskState_RUNNING},
		})
		return err
	})
	wantCommand("ctl node rm --force host")
	addNode("rejoined", api.NodeStatus_READY)
	wantCommand("ctl node rm --force former")
}

// docker stack deploy sends unchanged specs again. That must not take the way back from an update that is under way.
func TestEqualSpecKeepsTheWayBack(t *testing.T) {
	for name, c := range map[string]struct {
		status   *api.UpdateStatus
		oldTask  bool
		previous string
	}{
		"complete":      {previous: "new"},
		"not begun yet": {oldTask: true, previous: "nginx"},
		"under way":     {status: &api.UpdateStatus{State: api.UpdateStatus_UPDATING}, previous: "nginx"},
	} {
		r := newFixture(t)
		first := r.create(serviceSpec("web"))
		update := func() *api.Service {
			s := store.Services.Get(r.store.Root(), first.ID).Copy()
			s.Spec.Task.GetContainer().Image = "new"
			resp, err := r.UpdateService(r.ctx, &api.UpdateServiceRequest{ServiceID: s.ID, ServiceVersion: &s.Meta.Version, Spec: &s.Spec, EvenIfEqual: true})
			if err != nil {
				t.Fatal(err)
			}
			return resp.Service.Copy()
		}
		s := update()
		s.UpdateStatus = c.status
		r.write(func(tx *store.Tx) error {
			_, err := store.Services.Update(tx, s)
			if err == nil && c.oldTask {
				_, err = store.Tasks.Create(tx, &api.Task{ServiceID: s.ID, Spec: first.Spec.Task, DesiredState: api.TaskState_RUNNING})
			}
			return err
		})
		if got := update().PreviousSpec.Task.GetContainer().Image; got != c.previous {
			t.Errorf("%s: the previous image is %s, want %s", name, got, c.previous)
		}
	}
}
