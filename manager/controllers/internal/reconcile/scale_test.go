package reconcile

import (
	"testing"

	"holdfast/api"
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
