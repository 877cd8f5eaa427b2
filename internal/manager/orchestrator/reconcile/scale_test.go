package reconcile

import (
	"fmt"
	"testing"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
)

func TestScaleDownKeepsWhatWorks(t *testing.T) {
	for name, c := range map[string]struct {
		trouble func(*fixture)
		want    string
	}{
		"both work":        {func(*fixture) {}, "t1 running, t2 remove"},
		"a node is down":   {func(f *fixture) { f.nodeA(down) }, "t1 remove, t2 running"},
		"one has crashed":  {func(f *fixture) { f.report("t1 failed", "t3@a running") }, "t2 running, t3 remove"},
		"one has given up": {func(f *fixture) { f.report("t1 failed", "t3@a failed") }, "t2 running"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, replicas(2), restarts(0, 1, 0))
			f.report("t1@a running", "t2@b running")
			c.trouble(f)
			f.change(replicas(1))
			f.want(c.want)
		})
	}
}

func TestHomeIsKept(t *testing.T) {
	for name, replace := range map[string]func(*fixture){
		"restart": func(f *fixture) { f.report("t1 failed") },
		"update":  func(f *fixture) { f.change(newImage) },
		"scaled to 0 and back": func(f *fixture) {
			f.change(replicas(0))
			f.report("t1 shutdown")
			f.want("")
			f.change(replicas(1))
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, volume)
			f.report("t1@b running")
			if found := Movable(f.Input); len(found.Tasks) > 0 || found.Obstacle == "" {
				t.Errorf("rebalancing finds %+v", found)
			}
			replace(f)
			if home := f.task("t2").SlotState.Home; home != "b" {
				t.Errorf("the home is %q", home)
			}
		})
	}
}

func TestTaskLimitOnlyStopsGrowth(t *testing.T) {
	f := newFixture(t)
	f.maxSlots = 2
	f.change(replicas(1_000_000))
	f.maxSlots = 1
	f.settle()
	f.want("t1 running, t2 running")
}

func TestUnsupportedIsHeldBack(t *testing.T) {
	f := newFixture(t)
	f.report("t1@a running")
	f.unsupported = "not implemented"
	f.change(replicas(2))
	f.want("t1 running, t2 ready unsupported")
	if status := f.task("t2").Status; status.State != api.TaskState_NEW || status.Err != f.unsupported {
		t.Errorf("the status is %v", status)
	}
}

func TestScalingPlan(t *testing.T) {
	limit := func(f *fixture) { f.maxSlots = 2 }
	runStage(t, []stageCase[string]{
		{"as many as wanted", scene{tasks: "1@a running"}, "vacate [] fill []"},
		{"the lowest numbers are filled", scene{"2@a running", specs{replicas(3)}, nil}, "vacate [] fill [1, 3]"},
		{"up to the task limit", scene{"", specs{replicas(3)}, with{limit}}, "vacate [] fill [1, 2]"},
		{"exclusive, beside a stopping task", scene{"3@a running removed", specs{never}, nil}, "vacate [] fill [3]"},
		{"evenly from the nodes", scene{"1@a running, 2@a running, 3@b running", specs{replicas(2)}, nil}, "vacate [t2] fill []"},
		{"by number with volumes", scene{"1@a running, 2@a running, 3@b running", specs{replicas(2), volume}, nil}, "vacate [t3] fill []"},
		{"what does not run goes first", scene{tasks: "1 unplaced, 2@a starting, 3@b running"}, "vacate [t2, t1] fill []"},
		{"a job keeps what is done", scene{"1@a running, 2@a complete", specs{oneJob}, nil}, "vacate [t1] fill []"},
		{"a job's concurrency", scene{"1@a complete, 2@a running", specs{completions(9, 2)}, nil}, "vacate [] fill [3]"},
		{"a run that will fail", scene{"1@a failed final", specs{completions(9, 2)}, nil}, "vacate [] fill []"},
	}, func(p *pass) string {
		plan := p.replicated().plan(p.slots)
		fill := list(plan.fill, func(s task.Slot) string { return fmt.Sprint(s.Number) })
		return fmt.Sprintf("vacate [%s] fill [%s]", list(plan.vacate, currentID), fill)
	})
}
