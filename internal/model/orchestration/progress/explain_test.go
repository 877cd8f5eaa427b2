package progress

import (
	"slices"
	"strings"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

func TestExplain(t *testing.T) {
	replicated := api.ServiceSpec{Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 2}}}
	job := api.ServiceSpec{Mode: &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{TotalCompletions: 3}}}
	slot := uint64(0)
	task := func(state api.TaskState) *api.Task {
		slot++
		t := &api.Task{Slot: slot, DesiredState: api.TaskState_RUNNING, Status: api.TaskStatus{State: state}}
		if state != api.TaskState_RUNNING {
			t.Status.Err = "its reason"
		}
		return t
	}
	lost := task(api.TaskState_RUNNING)
	lost.NodeID = "down"
	twice := task(api.TaskState_RUNNING)
	for name, c := range map[string]struct {
		service api.Service
		tasks   []*api.Task
		want    []string
	}{
		"a paused update": {
			api.Service{Spec: replicated, UpdateStatus: &api.UpdateStatus{State: api.UpdateStatus_PAUSED, Message: "update paused"}},
			[]*api.Task{task(api.TaskState_RUNNING), task(api.TaskState_PENDING)},
			[]string{"1 of 2 tasks are running", "update paused", "1 task is pending: its reason."},
		},
		"a completed update": {
			api.Service{Spec: replicated, UpdateStatus: &api.UpdateStatus{State: api.UpdateStatus_COMPLETED, Message: "update completed"}},
			[]*api.Task{task(api.TaskState_RUNNING), task(api.TaskState_RUNNING)},
			[]string{"2 of 2 tasks are running"},
		},
		"a task that could not move": {
			api.Service{Spec: replicated},
			[]*api.Task{
				{ID: "newest", Slot: 1, DesiredState: api.TaskState_SHUTDOWN, Status: api.TaskStatus{State: api.TaskState_REJECTED, Err: "no such image"}},
				{ID: "before", Slot: 1, DesiredState: api.TaskState_SHUTDOWN, Status: api.TaskStatus{State: api.TaskState_FAILED, Err: "earlier"}},
				{ID: "runs", Slot: 1, DesiredState: api.TaskState_RUNNING, Moves: true, Status: api.TaskStatus{State: api.TaskState_RUNNING}},
			},
			[]string{"1 of 2 tasks are running", "task 1 could not be moved, and keeps running on its node: no such image"},
		},
		"a job that runs later": {
			api.Service{Spec: job, JobStatus: &api.JobStatus{}, NextRun: &types.Timestamp{}},
			nil,
			[]string{"the next run is due at 1970-01-01T00:00:00Z"},
		},
		"a job that has never run": {
			api.Service{Spec: job, JobStatus: &api.JobStatus{}},
			nil,
			[]string{"the job has never run; to run it now: ctl service update --force "},
		},
		"a job whose last run has not ended": {
			api.Service{Spec: job, JobStatus: &api.JobStatus{JobIteration: &api.Version{Index: 2}}, JobRuns: []*api.JobRun{{}}},
			[]*api.Task{{DesiredState: api.TaskState_REMOVE, Status: api.TaskStatus{State: api.TaskState_RUNNING}}},
			[]string{"0 of 3 tasks are complete, 0 running", "the run begins when 1 task of the previous run has stopped"},
		},
		"a job": {
			api.Service{Spec: job},
			[]*api.Task{task(api.TaskState_COMPLETE), task(api.TaskState_RUNNING)},
			[]string{"1 of 3 tasks are complete, 1 running"},
		},
		"a node that is down": {
			api.Service{Spec: replicated},
			[]*api.Task{lost, task(api.TaskState_RUNNING)},
			[]string{"1 of 2 tasks are running", "1 task was last reported as running, but node worker2 is down."},
		},
		"a node that was down": {
			api.Service{Spec: replicated}, []*api.Task{twice, twice, task(api.TaskState_RUNNING)}, []string{"3 of 2 tasks are running"},
		},
	} {
		if got := Explain(&c.service, c.tasks, testNodes()); !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestExplainNamesWhatNoStatusSays(t *testing.T) {
	s := &api.Service{Spec: api.ServiceSpec{Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1000}}}}
	checked := &api.ContainerSpec{Healthcheck: &api.HealthConfig{Test: []string{"CMD", "true"}}}
	starting := &api.Task{
		Slot: 1, DesiredState: api.TaskState_RUNNING, Status: api.TaskStatus{State: api.TaskState_STARTING, Message: "starting"},
		Spec: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: checked}},
	}
	said := strings.Join(Explain(s, []*api.Task{starting}, nil), "\n")
	for _, want := range []string{"999 tasks have not been created yet", "waits for its turn", "waiting for the health check"} {
		if !strings.Contains(said, want) {
			t.Errorf("%q is missing in:\n%s", want, said)
		}
	}
}
