package reconcile

import (
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

func TestSteps(t *testing.T) {
	updating := with{inUpdate}
	judged := func(failed string) with {
		return with{inUpdate, func(f *fixture) {
			f.task("t1").SlotState.Verdict = &api.UpdateVerdict{Update: f.Service.UpdateStatus.StartedAt, FailedTask: failed}
		}}
	}
	runStage(t, []stageCase[step]{
		{"outdated", scene{"1@a running old", nil, updating}, stepOutdated},
		{"node down", scene{"1@a running old waits", nil, updating}, stepNodeDown},
		{"unplaced", scene{"1 unplaced", nil, updating}, stepUnplaced},
		{"unplaced beside its incumbent", scene{"1@a running old, 1 unplaced", nil, updating}, stepStarting},
		{"monitored", scene{"1@a running young", nil, updating}, stepMonitored},
		{"working", scene{"1@a running", nil, updating}, stepWorking},
		{"failed", scene{"1@a failed", nil, updating}, stepFailing},
		{"restarted after it had passed", scene{"1@a starting", nil, judged("")}, stepRecovering},
		{"restarted after it had failed", scene{"1@a running young", nil, judged("t0")}, stepFailing},
		{"recovered", scene{"1@a running", nil, judged("t0")}, stepWorking},
	}, func(p *pass) step {
		s := p.slots.all[0]
		return stepOf(s, p.rollout.trialOf(s.current))
	})
}

func TestSurveyor(t *testing.T) {
	type summary struct {
		busy    int
		waiting string
		stuck   bool
		hold    api.UpdateProgress_Hold
	}
	two, updating := specs{replicas(2)}, with{inUpdate}
	delayed := specs{updates(api.UpdateConfig{Delay: types.DurationProto(time.Hour)})}
	neverFit := func(f *fixture) { f.Service.UpdateStatus.Progress.IdleSlots = 1 }
	triedBefore := func(f *fixture) { f.task("t2").Spec.GetContainer().Image = "canary" }
	runStage(t, []stageCase[summary]{
		{"what does not run is first", scene{"1@a running old, 2@a failed old", two, updating}, summary{waiting: "t2, t1"}},
		{"but after a former canary", scene{"1@a failed old, 2@a running old", two, with{inUpdate, triedBefore}}, summary{waiting: "t2, t1"}},
		{"a task is starting", scene{"1@a starting, 2@a running old", two, updating}, summary{busy: 1, waiting: "t2", stuck: true}},
		{"the first task is young", scene{"1@a running young", nil, updating}, summary{busy: 1}},
		{"a later one is", scene{"1@a running, 2@a running young", two, updating}, summary{}},
		{"the update delay", scene{"1@a running", delayed, updating}, summary{busy: 1}},
		{"the new spec does not fit", scene{"1 unplaced, 2@a running", two, updating}, summary{busy: 1, stuck: true}},
		{"nor did the old", scene{"1 unplaced, 2@a running", two, with{inUpdate, neverFit}}, summary{hold: api.UpdateProgress_CAPACITY}},
		{
			"the slot has lost its node",
			scene{"1@a shutdown stopped, 1 unplaced", nil, with{inUpdate, aIsDrained}},
			summary{busy: 1, hold: api.UpdateProgress_NODE_DOWN},
		},
		{
			"a dependency",
			scene{"1@a running old", nil, with{inUpdate, lacksDependency}},
			summary{waiting: "t1", hold: api.UpdateProgress_DEPENDENCY},
		},
	}, func(p *pass) summary {
		found := p.surveyor().survey(p.slots.occupied())
		return summary{found.busy, list(found.waiting, currentID), found.stuckOn != "", found.hold}
	})
}
