package page

import (
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/orchestration/servicestate"
)

func TestStateOfService(t *testing.T) {
	spec := func(image string) api.TaskSpec {
		return api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: image}}}
	}
	task := func(image, node string, desired, state api.TaskState, err string) *api.Task {
		return &api.Task{Slot: 1, NodeID: node, Spec: spec(image), DesiredState: desired, Status: api.TaskStatus{State: state, Err: err}}
	}
	const run, stop = api.TaskState_RUNNING, api.TaskState_SHUTDOWN
	running, preparing := task("new", "", run, run, ""), task("new", "", run, api.TaskState_PREPARING, "")
	failed, failedBefore := task("new", "", stop, api.TaskState_FAILED, "exit"), task("old", "", stop, api.TaskState_FAILED, "exit")
	nodes := map[string]*api.Node{"down": {Status: api.NodeStatus{State: api.NodeStatus_DOWN}}}
	for name, c := range map[string]struct {
		update api.UpdateStatus
		tasks  []*api.Task // the newest first
		want   state
	}{
		"an old failure":          {tasks: []*api.Task{running, failed}, want: state{good, "running"}},
		"a first start":           {tasks: []*api.Task{preparing}, want: state{busy, "starting"}},
		"a start after a failure": {tasks: []*api.Task{preparing, failed}, want: state{bad, "down"}},
		"no node":                 {tasks: []*api.Task{task("new", "", run, api.TaskState_PENDING, "no node")}, want: state{bad, "down"}},
		"a lost node":             {tasks: []*api.Task{task("new", "down", run, run, "")}, want: state{bad, "down"}},
		"no task":                 {want: state{bad, "down"}},
		"the way back from a failure": {
			api.UpdateStatus{State: api.UpdateStatus_ROLLBACK_STARTED}, []*api.Task{preparing, failedBefore}, state{busy, "rolling back"},
		},
		"a rollback that is over": {api.UpdateStatus{State: api.UpdateStatus_ROLLBACK_COMPLETED}, []*api.Task{running}, state{good, "running"}},
		"a failed update":         {api.UpdateStatus{State: api.UpdateStatus_PAUSED}, []*api.Task{running}, state{bad, "update failed"}},
		"a canary": {
			api.UpdateStatus{State: api.UpdateStatus_PAUSED, Canary: &api.CanaryStatus{HeldAt: types.TimestampNow()}},
			[]*api.Task{running},
			state{busy, "canary"},
		},
		"a user's pause": {
			api.UpdateStatus{State: api.UpdateStatus_PAUSED, PausedByUser: true}, []*api.Task{running}, state{busy, "paused"},
		},
	} {
		s := &api.Service{UpdateStatus: &c.update, Spec: api.ServiceSpec{
			Task: spec("new"), Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1}},
		}}
		if got := stateOf(servicestate.Of(s, c.tasks, nodes, time.Time{})); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
		if got := taskStates(s, c.tasks, nodes)(failed); (got.Level == bad) != (name == "a start after a failure") {
			t.Errorf("%s: the failed task is shown as %v", name, got)
		}
	}
}

func TestBackups(t *testing.T) {
	now := time.Unix(1e9, 0)
	daily := func(host string, age time.Duration) *holdfast.Member {
		u := &holdfast.Upkeep{BackupEvery: types.DurationProto(24 * time.Hour)}
		if age > 0 {
			u.LastBackup = timestamp(now.Add(-age))
		}
		return &holdfast.Member{Hostname: host, Upkeep: u}
	}
	failing := &holdfast.Member{Hostname: "b", Upkeep: &holdfast.Upkeep{BackupError: "disk full"}}
	without := &holdfast.Member{Upkeep: &holdfast.Upkeep{}}
	for want, members := range map[string][]*holdfast.Member{
		"not scheduled: to schedule backups, start managerd with --backup-dir": {without},
		"unknown: not all managers have reported":                              {without, {}},
		"none yet: for the reason, see the log of a":                           {without, daily("a", 0)},
		"up to date: made 30h ago by b": {
			daily("a", 0), daily("b", 30*time.Hour), daily("c", 99*time.Hour),
		},
		"failing: b: disk full":     {daily("a", time.Hour), failing},
		"overdue: made 3d ago by a": {daily("a", 72*time.Hour)},
	} {
		if row := backups(members, now); row.State.Word+": "+row.Text != want {
			t.Errorf("got %+v, want %q", row, want)
		}
	}
}
