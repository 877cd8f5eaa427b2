package reconcile

import (
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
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
			f := newFixture(t, oneJob, noRestart)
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
	f := newFixture(t, oneJob, noRestart, constrained)
	f.report("t1 unplaced")
	f.change(func(s *api.ServiceSpec) { s.Task.Placement = nil })
	f.want("t2 complete")
	f.report("t2@a running")
	f.change(newImage)
	f.want("t2 complete")
}

func TestPrunedContainerFailsNoJob(t *testing.T) {
	f := newFixture(t, oneJob, noRestart)
	f.report("t1@a starting")
	f.task("t1").Status = api.TaskStatus{State: api.TaskState_ORPHANED, Message: task.PrunedMessage}
	f.settle()
	f.want("t2 complete")
	f.report("t2@a failed")
	f.want("t2 shutdown final")
}

func TestOutcomeOfARun(t *testing.T) {
	two := specs{completions(2, 2)}
	runStage(t, []stageCase[string]{
		{"all are complete", scene{"1@a complete, 2@a complete", two, nil}, "COMPLETE "},
		{"one is missing", scene{"1@a complete", two, nil}, "RUNNING "},
		{"one is restarted", scene{"1@a complete, 2@a failed", two, nil}, "RUNNING "},
		{"one has given up, and one runs", scene{"1@a failed final, 2@a running", two, nil}, "RUNNING "},
		{"both have", scene{"1@a failed final, 2@a failed final", two, nil}, "FAILED task 1 has failed: no reason was given; 1 more failed"},
		{"there is no node", scene{"", specs{globalJob}, nil}, "FAILED there was no node for it"},
		{"a node has just gone", scene{"0@a running", specs{globalJob}, with{aIsDownFor(time.Second)}}, "RUNNING "},
		{
			"it stays away",
			scene{"0@a running", specs{globalJob}, with{aIsDownFor(time.Hour)}},
			"FAILED the task on a is lost, because its node is down",
		},
	}, func(p *pass) string {
		outcome, why := p.job().outcome(p.slots.occupied())
		return outcome.String() + " " + why
	})
}

func TestRunWaitsForTheEarlierOne(t *testing.T) {
	runStage(t, []stageCase[bool]{
		{"it has ended", scene{"1@a complete lastrun", specs{oneJob}, nil}, true},
		{"it is stopping", scene{"1@a running lastrun", specs{oneJob}, nil}, false},
		{"its node is down", scene{"1@a running lastrun", specs{oneJob}, with{aIsDownFor(0)}}, true},
		{"and the job is exclusive", scene{"1@a running lastrun", specs{oneJob, never}, with{aIsDownFor(0)}}, false},
	}, func(p *pass) bool {
		_, allEnded := p.job().clearEarlierRuns(p.slots.all)
		return allEnded
	})
}
