package dispatcher_test

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/manager/state/store"
)

// When many tasks start, only the steps that nothing depends on are written late. None is lost.
func TestStepsOfManyTasks(t *testing.T) {
	type scene struct {
		service, other api.Service
		task           api.Task
		status         api.TaskStatus
		tasks          int
	}
	for name, c := range map[string]struct {
		change func(*scene)
		waits  bool
	}{
		"nothing depends on it": {func(*scene) {}, true},
		"few tasks":             {change: func(s *scene) { s.tasks = 20 }},
		"it runs":               {change: func(s *scene) { s.status.State = api.TaskState_RUNNING }},
		"an error":              {change: func(s *scene) { s.status.Err = "no space" }},
		"a prepared successor":  {change: func(s *scene) { s.task.DesiredState, s.status.State = api.TaskState_READY, api.TaskState_READY }},
		"a start deadline":      {change: func(s *scene) { s.service.Spec.StartDeadline = types.DurationProto(time.Minute) }},
		"an update":             {change: func(s *scene) { s.service.UpdateStatus = &api.UpdateStatus{State: api.UpdateStatus_UPDATING} }},
		"a job":                 {change: func(s *scene) { s.task.JobIteration = &api.Version{} }},
		"a cluster volume":      {change: func(s *scene) { s.task.Volumes = []*api.VolumeAttachment{{ID: "v"}} }},
		"no restarts":           {change: func(s *scene) { s.task.Spec.Restart = &api.RestartPolicy{} }},
		"a dependent":           {change: func(s *scene) { s.other.Spec.DependsOn = []*api.Dependency{{Service: "web"}} }},
		"an early release": {change: func(s *scene) {
			s.task.AssignedAt, s.task.SlotState = &types.Timestamp{Seconds: 1}, &api.SlotState{NextStart: &types.Timestamp{Seconds: 2}}
			s.status.State = api.TaskState_READY
		}},
		"a health check": {change: func(s *scene) {
			check := &api.HealthConfig{Test: []string{"CMD", "true"}}
			s.task.Spec.Runtime = &api.TaskSpec_Container{Container: &api.ContainerSpec{Healthcheck: check}}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := scene{tasks: 210, status: api.TaskStatus{State: api.TaskState_STARTING}}
				s.service.ID, s.service.Spec.Annotations.Name, s.other.Spec.Annotations.Name = "s", "web", "proxy"
				s.task = api.Task{ServiceID: "s", NodeID: "n1", DesiredState: api.TaskState_RUNNING}
				s.task.Status.State = api.TaskState_ASSIGNED
				c.change(&s)

				f := newFixture(t)
				w := f.join("n1")
				w.begin()
				go w.beat()
				f.createWithTasks(&s.service, &s.task, s.tasks)
				f.createWithTasks(&s.other, nil, 0)
				for i := range s.tasks {
					w.send(fmt.Sprint("t", i), &s.status)
				}

				isWritten := func() bool { return f.task(fmt.Sprint("t", s.tasks-1)).Status.State == s.status.State }
				time.Sleep(1500 * time.Millisecond)
				if isWritten() == c.waits {
					t.Errorf("written at once: %v", isWritten())
				}
				time.Sleep(5 * time.Second)
				if !isWritten() {
					t.Error("the state is lost")
				}
			})
		})
	}
}

func (f *fixture) createWithTasks(s *api.Service, template *api.Task, n int) {
	f.update(func(tx *store.Tx) error {
		_, all := store.Services.Create(tx, s)
		for i := range n {
			t := template.Copy()
			t.ID = fmt.Sprint("t", i)
			_, err := store.Tasks.Create(tx, t)
			all = errors.Join(all, err)
		}
		return all
	})
}
