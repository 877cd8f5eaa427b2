package reconcile

import (
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/task"
)

func TestJobNeverRunsTwice(t *testing.T) {
	for name, c := range map[string]struct {
		trouble func(*fixture)
		tasks   string
		outcome api.JobRun_Outcome
	}{
		"its node is silent": {func(f *fixture) { f.nodeA(down); f.pass(time.Hour) }, "t1 complete node_down", api.JobRun_RUNNING},
		"and comes back": {
			func(f *fixture) { f.nodeA(down); f.nodeA(up); f.report("t1 complete") }, "t1 complete final", api.JobRun_COMPLETE,
		},
		"or does not":     {func(f *fixture) { f.nodeA(down); f.pass(OrphanDelay) }, "t1 shutdown final", api.JobRun_FAILED},
		"its engine ends": {func(f *fixture) { f.report("t1 orphaned") }, "t1 shutdown final", api.JobRun_FAILED},
		"its node is drained": {
			func(f *fixture) { f.nodeA(func(n *api.Node) { n.Spec.Availability = api.NodeSpec_DRAIN }) }, "t1 complete", api.JobRun_RUNNING,
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, job, noRestart)
			f.report("t1@a running")
			c.trouble(f)
			f.want(c.tasks)
			if run := f.Service.JobRuns[0]; run.Outcome != c.outcome {
				t.Errorf("the run is %v, want %v", run, c.outcome)
			}
		})
	}
}

func TestUnstartedJobFollowsItsSpec(t *testing.T) {
	f := newFixture(t, job, noRestart, constrained)
	f.report("t1 unplaced")
	f.change(func(s *api.ServiceSpec) { s.Task.Placement = nil })
	f.want("t2 complete")
	f.report("t2@a running")
	f.change(newImage)
	f.want("t2 complete")
}

func TestPrunedContainerFailsNoJob(t *testing.T) {
	f := newFixture(t, job, noRestart)
	f.report("t1@a starting")
	f.task("t1").Status = api.TaskStatus{State: api.TaskState_ORPHANED, Message: task.PrunedMessage}
	f.settle()
	f.want("t2 complete")
	f.report("t2@a failed")
	f.want("t2 shutdown final")
}
