package task_test

import (
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/orchestration/taskreason"
)

func TestStateWord(t *testing.T) {
	type change = func(*api.Task)
	onFailure := func(t *api.Task) { t.Spec.Restart = &api.RestartPolicy{Condition: api.RestartPolicy_ON_FAILURE} }
	hourly := func(t *api.Task) {
		t.Spec.Restart = &api.RestartPolicy{Condition: api.RestartPolicy_ANY, Delay: types.DurationProto(time.Hour)}
	}
	check := func(t *api.Task) {
		t.Spec.GetContainer().Healthcheck = &api.HealthConfig{Test: []string{"CMD", "check"}}
	}
	neverPassed := func(t *api.Task) { taskreason.StoppedByHealthCheck().Set(&t.Status) }
	port := func(t *api.Task) { t.Endpoint = &api.Endpoint{Ports: []*api.PortConfig{{TargetPort: 80}}} }
	job := func(t *api.Task) { t.JobIteration = &api.Version{} }
	running := func(t *api.Task) { t.Status.State = api.TaskState_RUNNING }

	for name, c := range map[string]struct {
		changes    []change
		want       string
		hasProblem bool
	}{
		"the check has never passed":      {[]change{check, neverPassed}, "unhealthy", true},
		"the check may have failed later": {[]change{check}, "exited", true},
		"a check, and no restart":         {[]change{check, onFailure}, "exited", true},
		"the image may have a check":      {nil, "exited", false},
		"a server that is not restarted":  {[]change{onFailure, port}, "exited", false},
		"work that is done once":          {[]change{onFailure}, "complete", false},
		"periodic work":                   {[]change{hourly}, "complete", false},
		"a job, whose run counts it":      {[]change{job, check}, "complete", false},
		"a running task":                  {[]change{check, running}, "running", false},
	} {
		one := &api.Task{Status: api.TaskStatus{State: api.TaskState_COMPLETE}}
		one.Spec.Runtime = &api.TaskSpec_Container{Container: &api.ContainerSpec{}}
		for _, change := range c.changes {
			change(one)
		}
		if got, problem := task.StateWord(one), task.Problem(one); got != c.want || (problem != "") != c.hasProblem {
			t.Errorf("%s: got %q with the problem %q, want %q", name, got, problem, c.want)
		}
	}
}
