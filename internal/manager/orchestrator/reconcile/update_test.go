package reconcile

import (
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

// updating returns a service of two tasks whose update has stopped the first. Its successor is t3.
func updating(t *testing.T, c api.UpdateConfig) *fixture {
	f := newFixture(t, replicas(2), updates(c), restarts(time.Hour, 0, 0))
	f.report("t1@a running", "t2@b running")
	f.pass(time.Hour)
	f.change(newImage)
	f.report("t3 unplaced", "t1 shutdown")
	f.task("t3").Status.Err = ""
	f.settle()
	return f
}

func TestToleratedFailure(t *testing.T) {
	for name, config := range map[string]api.UpdateConfig{
		"continue": {FailureAction: api.UpdateConfig_CONTINUE}, "ratio": {MaxFailureRatio: 0.5},
	} {
		t.Run(name, func(t *testing.T) {
			f := updating(t, config)
			f.report("t3@a failed")
			f.want("t2 running, t4 ready restart_delay, t5 ready placement")
			f.report("t5@b ready", "t2 shutdown", "t5@b running")
			f.wantUpdate(api.UpdateStatus_UPDATING)
			f.pass(5 * time.Second)
			f.wantUpdate(api.UpdateStatus_COMPLETED)
		})
	}
}

func TestNothingRunningIsNotCompleted(t *testing.T) {
	f := updating(t, api.UpdateConfig{FailureAction: api.UpdateConfig_CONTINUE})
	f.report("t3@a failed", "t5@b ready", "t2 shutdown", "t5 failed")
	f.pass(30 * time.Minute)
	f.wantUpdate(api.UpdateStatus_UPDATING)

	f = newFixture(t, updates(api.UpdateConfig{ProgressDeadline: types.DurationProto(10 * time.Minute)}))
	f.report("t1 unplaced")
	f.change(newImage)
	f.report("t2 unplaced")
	f.pass(9 * time.Minute)
	f.wantUpdate(api.UpdateStatus_UPDATING)
	f.pass(time.Minute)
	f.wantUpdate(api.UpdateStatus_PAUSED)
}

func TestServiceLargerThanTheCluster(t *testing.T) {
	f := newFixture(t, replicas(2))
	f.report("t1@a running", "t2 unplaced")
	f.change(newImage)
	f.report("t3 unplaced", "t4@a ready", "t1 shutdown", "t4 running")
	f.pass(time.Hour)
	f.wantUpdate(api.UpdateStatus_UPDATING)
	f.report("t3@b running")
	f.pass(time.Minute)
	f.wantUpdate(api.UpdateStatus_COMPLETED)
}

func TestTimeThatDoesNotCount(t *testing.T) {
	hour := types.DurationProto(time.Hour)
	for name, c := range map[string]struct {
		config api.UpdateConfig
		wait   func(*fixture)
	}{
		"the monitor period": {api.UpdateConfig{Monitor: types.DurationProto(maxFirstTasksPeriod)}, func(f *fixture) {
			f.report("t3@a running")
			f.pass(maxFirstTasksPeriod)
		}},
		"the delay": {api.UpdateConfig{Delay: hour}, func(f *fixture) {
			f.report("t3@a running")
			f.pass(time.Hour)
		}},
		"no leader": {wait: func(f *fixture) {
			f.Now = f.Now.Add(time.Hour)
			f.LeaderSince = f.Now
			f.settle()
		}},
		"a dependency": {wait: func(f *fixture) {
			f.Dependency.Why = "waits"
			f.settle()
			f.pass(time.Hour)
			f.Dependency.Why = ""
			f.settle()
		}},
		"its only node is drained": {wait: func(f *fixture) {
			f.nodeA(func(n *api.Node) { n.Spec.Availability = api.NodeSpec_DRAIN })
			f.report("t3@a preparing", "t3 shutdown", "t4 unplaced")
			f.pass(time.Hour)
			f.nodeA(func(n *api.Node) { n.Spec.Availability = api.NodeSpec_ACTIVE })
		}},
		"its only node is down": {wait: func(f *fixture) {
			f.report("t3@a preparing")
			f.nodeA(down)
			f.report("t4 unplaced")
			f.pass(time.Hour)
			f.nodeA(up)
			f.report("t3 shutdown")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c.config.ProgressDeadline = types.DurationProto(10 * time.Minute)
			f := updating(t, c.config)
			c.wait(f)
			f.pass(9 * time.Minute)
			f.nodeA(label)
			f.wantUpdate(api.UpdateStatus_UPDATING)
			f.pass(time.Minute)
			f.wantUpdate(api.UpdateStatus_PAUSED)
		})
	}
}

func TestChangedNodeStartsNoUpdate(t *testing.T) {
	f := newFixture(t)
	f.report("t1@a running")
	f.change(constrained)
	f.want("t1 running")
	f.nodeA(label)
	f.want("t1 shutdown, t2 ready predecessor")
	f.wantUpdate(api.UpdateStatus_UNKNOWN)
}

func TestRollbackConfigEndsWithTheRollback(t *testing.T) {
	f := newFixture(t, func(s *api.ServiceSpec) { s.Rollback = &api.UpdateConfig{Order: api.UpdateConfig_START_FIRST} })
	f.Service.UpdateStatus = &api.UpdateStatus{State: api.UpdateStatus_ROLLBACK_COMPLETED}
	f.report("t1@a running")
	f.nodeA(func(n *api.Node) { n.Spec.Availability = api.NodeSpec_DRAIN })
	f.report("t2@b ready")
	f.want("t1 shutdown, t2 ready predecessor")
}

func TestAddedSlotDoesNotDelayTheUpdate(t *testing.T) {
	f := updating(t, api.UpdateConfig{Delay: types.DurationProto(time.Minute)})
	f.report("t3@a running")
	f.pass(30 * time.Second)
	replicas(3)(&f.Service.Spec)
	f.settle()
	f.report("t4@a running")
	f.pass(30 * time.Second)
	f.want("t2 running, t3 running, t4 running, t5 ready placement")
}

func TestUpdateWithoutDeadlineOnlySaysThatItIsStalled(t *testing.T) {
	f := updating(t, api.UpdateConfig{FailureAction: api.UpdateConfig_ROLLBACK})
	f.report("t3@a preparing")
	f.pass(24 * time.Hour)
	f.wantUpdate(api.UpdateStatus_UPDATING)
	if !f.Service.UpdateStatus.Progress.Stalled {
		t.Errorf("the status is %v", f.Service.UpdateStatus)
	}
	f.want("t2 running, t3 running")
}

// This is the example of the package comment.
func TestUpdateOfThreeReplicas(t *testing.T) {
	f := newFixture(t, replicas(3))
	f.report("t1@a running", "t2@a running", "t3@a running")
	f.pass(time.Hour)
	f.change(newImage)
	f.want("t1 running, t2 running, t3 running, t4 ready placement")
	f.report("t4@a ready")
	f.want("t1 shutdown, t2 running, t3 running, t4 ready predecessor")
	f.report("t1 shutdown", "t4@a running")
	f.want("t2 running, t3 running, t4 running")
	f.pass(5 * time.Second)
	f.report("t5@a ready")
	f.want("t2 shutdown, t3 running, t4 running, t5 ready predecessor")
	f.report("t2 shutdown", "t5@a running", "t6@a ready")
	f.want("t3 shutdown, t4 running, t5 running, t6 ready predecessor")
	f.report("t3 shutdown", "t6@a running")
	f.wantUpdate(api.UpdateStatus_UPDATING)
	f.pass(5 * time.Second)
	f.wantUpdate(api.UpdateStatus_COMPLETED)
}

func TestEarlierSpecHasAPlacementThatReplacedNoTask(t *testing.T) {
	f := newFixture(t)
	f.report("t1@a running")
	f.change(constrained)
	f.change(newImage)
	if got := f.Service.RolledOut.Task.Placement; !got.Equal(f.Service.Spec.Task.Placement) {
		t.Errorf("a rollback would return to the placement %v", got)
	}
}

// The change of one slot can be left out while that of another is written.
func TestNextCanaryWaitsUntilTheLastIsRemoved(t *testing.T) {
	f := newFixture(t, replicas(2), updates(api.UpdateConfig{Parallelism: 1, Canary: 1}))
	f.report("t1@a running", "t2@b assigned")
	f.change(newImage)
	f.report("t2 shutdown")
	f.want("t1 running, t3 running")

	replicas(1)(&f.Service.Spec)
	for _, change := range Service(f.Input).Slots {
		if change.Slot.Number != 2 {
			t.Errorf("the pass that removes the canary also changes slot %d", change.Slot.Number)
		}
	}

	f.settle()
	f.want("t1 running, t4 ready placement")
}
