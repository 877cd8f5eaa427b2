package reconcile

import (
	"slices"
	"testing"
	"time"

	"holdfast/api"
)

func restartsOnFailure(s *api.ServiceSpec) {
	s.Task.Restart = &api.RestartPolicy{Condition: api.RestartPolicy_ON_FAILURE}
}

func TestExitWithZeroInAnUpdate(t *testing.T) {
	for name, c := range map[string]struct {
		before func(*fixture) // what happens after t1 has begun to run
		runFor time.Duration  // how long the new task runs
		want   api.UpdateStatus_UpdateState
	}{
		"a server":                 {func(f *fixture) { f.pass(time.Hour) }, time.Second, api.UpdateStatus_PAUSED},
		"after the monitor period": {func(f *fixture) { f.pass(time.Hour) }, time.Minute, api.UpdateStatus_COMPLETED},
		"had not stayed up":        {func(f *fixture) { f.pass(time.Second) }, time.Second, api.UpdateStatus_COMPLETED},
		"had run to its end":       {func(f *fixture) { f.pass(time.Hour); f.report("t1 complete") }, time.Second, api.UpdateStatus_COMPLETED},
		"is awaited as complete":   {func(f *fixture) { f.pass(time.Hour); f.isAwaited = true }, time.Second, api.UpdateStatus_COMPLETED},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, restartsOnFailure)
			f.report("t1@a running")
			c.before(f)
			f.change(newImage)
			if f.Tasks[0].Status.State == api.TaskState_RUNNING {
				f.report("t1 shutdown")
			}
			f.report("t2@a running")
			f.pass(c.runFor)
			f.report("t2 complete")
			f.pass(time.Minute)
			f.wantUpdate(c.want)
		})
	}
}

// The slot that has failed is tried again first, so that the same bad version takes down no second one.
func TestResumedUpdateFailsAgainOnExitWithZero(t *testing.T) {
	f := newFixture(t, replicas(2), restartsOnFailure)
	f.report("t1@a running", "t2@b running")
	f.pass(time.Hour)
	f.change(newImage)
	f.report("t1 shutdown", "t3@a running", "t3 complete")
	f.wantUpdate(api.UpdateStatus_PAUSED)

	f.pass(time.Minute)
	began := f.Service.UpdateStatus.StartedAt
	f.Service.UpdateStatus = &api.UpdateStatus{State: api.UpdateStatus_UPDATING, Retrying: true, FirstStartedAt: began}
	f.settle()
	f.report("t4@a running", "t4 complete")
	f.wantUpdate(api.UpdateStatus_PAUSED)
	if !slices.ContainsFunc(f.Tasks, func(t *api.Task) bool { return t.ID == "t2" && t.DesiredState == api.TaskState_RUNNING }) {
		t.Errorf("the second slot has lost its task: %v", f.Tasks)
	}
}
