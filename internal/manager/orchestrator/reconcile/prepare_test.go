package reconcile

import (
	"testing"
	"time"

	"holdfast/api"
)

// preparing returns a service whose only task t1 runs on the node a, and whose stop-first update has created t2.
func preparing(t *testing.T, options ...func(*api.ServiceSpec)) *fixture {
	f := newFixture(t, options...)
	f.report("t1@a running")
	f.pass(time.Hour)
	f.change(newImage)
	f.want("t1 running, t2 ready placement")
	return f
}

func TestOldTaskRunsUntilItsSuccessorIsPrepared(t *testing.T) {
	f := preparing(t)
	f.report("t2@a preparing")
	f.pass(time.Hour)
	f.want("t1 running, t2 ready placement")
	f.report("t2 ready")
	f.want("t1 shutdown, t2 ready predecessor")
	f.report("t1 shutdown")
	f.want("t2 running")
	if id := f.task("t2").SlotState.Replaces; id != "" {
		t.Errorf("it still counts on the room of %s", id)
	}
}

// The old container may still have its port and its memory. A successor that failed on that would fail the update.
func TestSuccessorDoesNotTakeTheRoomOfATaskThatHangs(t *testing.T) {
	port := func(s *api.ServiceSpec) {
		s.Endpoint = &api.EndpointSpec{Ports: []*api.PortConfig{{PublishMode: api.PortConfig_HOST, TargetPort: 80, PublishedPort: 80}}}
	}
	memory := func(s *api.ServiceSpec) {
		s.Task.Resources = &api.ResourceRequirements{Reservations: &api.Resources{MemoryBytes: 1 << 30}}
	}
	for name, c := range map[string]struct {
		needs      func(*api.ServiceSpec)
		node, want string
	}{
		"a host port":     {port, "a", "t1 shutdown, t2 shutdown, t3 running"},
		"a reservation":   {memory, "a", "t1 shutdown, t2 shutdown, t3 running"},
		"on another node": {port, "b", "t1 shutdown, t2 running"},
		"nothing":         {func(*api.ServiceSpec) {}, "a", "t1 shutdown, t2 running"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, c.needs)
			ports := &api.Endpoint{Spec: f.Service.Spec.Endpoint, Ports: f.Service.Spec.Endpoint.GetPorts()}
			f.task("t1").Endpoint = ports
			f.report("t1@a running")
			f.pass(time.Hour)

			f.change(newImage)
			f.task("t2").Endpoint = ports
			f.report("t2@" + c.node + " ready")
			f.pass(defaultGrace + reportMargin)
			f.want(c.want)
			f.wantUpdate(api.UpdateStatus_UPDATING)
		})
	}
}

func TestRejectedSuccessorStopsNothing(t *testing.T) {
	f := preparing(t)
	f.report("t2@a rejected")
	f.wantUpdate(api.UpdateStatus_PAUSED)
	f.want("t1 running, t3 ready restart_delay")
	f.report("t3 unplaced")
	f.pass(time.Hour)
	f.want("t1 running, t3 ready placement")
	f.report("t3@b ready") // the image has been pushed, but nothing would monitor the new task
	f.want("t1 running, t3 ready predecessor")

	f = preparing(t, noRestart)
	f.report("t2@a rejected")
	f.pass(time.Hour)
	f.want("t1 running, t2 shutdown final")
	f.change(newImage)
	f.want("t1 running, t3 ready placement")
}

func TestOldTaskOfAFailedUpdateIsKeptRunning(t *testing.T) {
	for name, loss := range map[string]func(*fixture){
		"it fails":            func(f *fixture) { f.report("t1 failed") },
		"its node is down":    func(f *fixture) { f.nodeA(down) },
		"its node is drained": func(f *fixture) { f.nodeA(func(n *api.Node) { n.Spec.Availability = api.NodeSpec_DRAIN }) },
	} {
		t.Run(name, func(t *testing.T) {
			f := preparing(t)
			f.report("t2@b rejected")
			loss(f)
			if got := f.task("t4").Spec.GetContainer().Image; got != "app:1" {
				t.Errorf("the slot gets %s; tasks: %s", got, f)
			}
		})
	}
}

// Without a task history, the slot must not forget the rejection. It would change between the two specs without a pause.
func TestSlotOnADrainedNodeRemembersARejection(t *testing.T) {
	f := preparing(t)
	f.nodeA(func(n *api.Node) { n.Spec.Availability = api.NodeSpec_DRAIN })
	f.report("t2@b rejected")
	f.want("t1 running, t2 shutdown, t3 ready placement")

	f.report("t3@b ready", "t1 shutdown", "t3 running")
	if got := f.task("t3").Spec.GetContainer().Image; got != "app:1" {
		t.Errorf("the slot gets %s; tasks: %s", got, f)
	}
}

func TestSlotOnADrainedNodeWaitsIfBothSpecsAreRejected(t *testing.T) {
	f := preparing(t)
	f.nodeA(func(n *api.Node) { n.Spec.Availability = api.NodeSpec_DRAIN })
	f.report("t2@b rejected", "t3@b rejected")
	f.want("t1 running, t2 shutdown, t4 ready restart_delay")
}

func TestSuccessorWithoutANodeStopsTheOldTask(t *testing.T) {
	f := preparing(t)
	f.report("t2 unplaced")
	f.want("t1 shutdown, t2 ready predecessor")
}

func TestUpdateIsTakenBackBeforeTheOldTaskStops(t *testing.T) {
	f := preparing(t)
	f.report("t2@a preparing")
	f.change(func(s *api.ServiceSpec) { s.Task.GetContainer().Image = "app:1" })
	f.want("t1 running, t2 shutdown")
}

// The successor may have the host port of the old task.
func TestPreparedSuccessorNeverStartsFirst(t *testing.T) {
	f := preparing(t)
	f.report("t2@a preparing")
	startFirst(&f.Service.Spec)
	f.settle()
	f.want("t1 running, t2 ready placement")
	f.report("t2 ready")
	f.want("t1 shutdown, t2 ready predecessor")
}

func TestRetryFollowsTheHomeOfTheOldTask(t *testing.T) {
	f := newFixture(t, volume)
	f.task("t1").SlotState.Home = "b"
	f.report("t1@a running")
	f.change(newImage)
	f.pass(time.Hour)
	f.report("t2@b rejected")
	if home := f.task("t3").SlotState.Home; home != "a" {
		t.Errorf("the home is %s, though the old task has written to its volume on a for an hour", home)
	}
}

func TestScalingDownTakesTheSlotWithTheRejectedSuccessor(t *testing.T) {
	f := newFixture(t, replicas(2))
	f.report("t1@a running", "t2@b running")
	f.pass(time.Hour)
	f.change(newImage)
	f.report("t3@a rejected")
	replicas(1)(&f.Service.Spec)
	f.settle()
	f.want("t1 remove, t2 running")
}
