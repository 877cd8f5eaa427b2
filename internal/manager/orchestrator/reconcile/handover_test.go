package reconcile

import (
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/manager/state/store"
)

func TestSuccessorWaitsForTheGracePeriod(t *testing.T) {
	f := newFixture(t, grace(time.Hour))
	f.report("t1@a running")
	f.change(newImage)
	f.report("t2@a ready")
	f.pass(time.Hour)
	f.want("t1 shutdown, t2 ready predecessor")
	f.wantUpdate(api.UpdateStatus_UPDATING)
	f.pass(reportMargin)
	f.want("t1 shutdown, t2 running")
	f.wantUpdate(api.UpdateStatus_UPDATING)
}

func TestSuccessorWaitsForAHeldNode(t *testing.T) {
	f := newFixture(t, grace(time.Second))
	f.report("t1@a running")
	f.nodeA(func(n *api.Node) { n.Status.State, n.Status.Awaited = api.NodeStatus_UNKNOWN, true })
	f.change(newImage)
	f.report("t2@b ready")
	f.pass(5 * reportMargin)
	f.want("t1 shutdown, t2 ready predecessor")
	f.nodeA(func(n *api.Node) {
		n.Status.State, n.Status.Awaited, n.Spec.Availability = api.NodeStatus_DOWN, false, api.NodeSpec_DRAIN
	})
	f.pass(noticeDelay)
	f.want("t1 shutdown, t2 running")
}

func TestLostNodeIsBack(t *testing.T) {
	plain := func(*api.ServiceSpec) {}
	for name, c := range map[string]struct {
		spec                  func(*api.ServiceSpec)
		successor, away, back string
	}{
		"no other node":         {plain, "t2 unplaced", "t1 running, t2 ready placement", "t1 running"},
		"the successor is late": {plain, "t2@b preparing", "t1 running, t2 running", "t1 running, t2 shutdown"},
		"the successor runs":    {plain, "t2@b running", "t1 shutdown, t2 running", "t1 shutdown, t2 running"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, c.spec)
			f.report("t1@a running")
			f.nodeA(down)
			f.want("t1 running, t2 ready node_down")
			f.pass(noticeDelay)
			f.report(c.successor)
			f.want(c.away)
			f.nodeA(up)
			f.want(c.back)
		})
	}
}

// While the node was down, the successor was told to start. A drain by ctl still stops no task before another one is ready.
func TestLostNodeIsBackAndDrained(t *testing.T) {
	for name, c := range map[string]struct {
		drain           api.Drain
		successor, back string
	}{
		"the successor is late":  {api.Drain{}, "t2@b preparing", "t1 running, t2 shutdown, t3 ready predecessor"},
		"the successor is ready": {api.Drain{}, "t2@b ready", "t1 shutdown, t2 running"},
		"Docker's drain":         {api.Drain{Evict: true}, "t2@b preparing", "t1 shutdown, t2 running"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.report("t1@a running")
			f.nodeA(down)
			f.pass(noticeDelay)
			f.report(c.successor)
			f.want("t1 running, t2 running")

			c.drain.Since = store.Timestamp(f.Now)
			f.nodeA(func(n *api.Node) { // both happen before the next pass
				up(n)
				n.Spec.Availability, n.Spec.Drain = api.NodeSpec_DRAIN, &c.drain
			})
			f.want(c.back)
		})
	}
}

// A drain's successor is dropped together with its failure. The slot then has its turn in the update, where its data is.
func TestTurnAfterACanceledDrain(t *testing.T) {
	f := newFixture(t, volume)
	f.report("t1@a running")
	f.nodes["a"].Spec.Availability = api.NodeSpec_DRAIN
	f.change(newImage)

	f.nodes["a"].Spec.Availability = api.NodeSpec_ACTIVE
	f.report("t2@b rejected")

	f.want("t1 running, t3 ready placement")
	if state := f.task("t3").SlotState; state.Replaces != "t1" || state.Home != "a" || state.Attempts != 0 {
		t.Errorf("the new task has the state %v", state)
	}
}

func TestReplaceAfterCountsFromTheOutage(t *testing.T) {
	f := newFixture(t, func(s *api.ServiceSpec) { s.NodeLoss = &api.NodeLoss{Delay: types.DurationProto(time.Minute)} })
	f.report("t1@a running")
	f.nodeA(down)
	f.pass(59 * time.Second)
	f.LeaderSince = f.Now
	f.nodeA(label)
	f.want("t1 running node_down")
	f.pass(time.Second)
	f.want("t1 running, t2 ready placement")
}

func TestSlotsThatWaitForTheirNode(t *testing.T) {
	for name, spec := range map[string]func(*api.ServiceSpec){
		"never": never, "no restarts": noRestart, "sticky": func(s *api.ServiceSpec) { s.Sticky = true },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, spec)
			f.report("t1@a running")
			f.nodeA(down)
			f.pass(2 * OrphanDelay)
			f.want("t1 running node_down")
			f.nodeA(up)
			f.want("t1 running")
		})
	}
}

func TestNeverWinsOverStartFirst(t *testing.T) {
	f := newFixture(t, never, updates(api.UpdateConfig{Order: api.UpdateConfig_START_FIRST}))
	f.report("t1@a running")
	f.change(newImage)
	f.report("t2@b ready")
	f.pass(2 * OrphanDelay)
	f.want("t1 shutdown, t2 ready predecessor")
	f.report("t1 shutdown")
	f.want("t2 running")
}

func TestNeverOutlastsTheService(t *testing.T) {
	removed := newFixture(t, never)
	removed.report("t1@a running")
	removed.Service = nil
	removed.nodeA(down)
	removed.pass(2 * OrphanDelay)
	removed.want("t1 remove")

	f := newFixture(t, never, replicas(0))
	f.Namesakes = removed.Tasks
	f.change(replicas(1))
	f.want("t1 ready predecessor")
	f.Namesakes = nil
	f.settle()
	f.want("t1 running")
}

func TestDrainLimits(t *testing.T) {
	const waits, evicted = "t1 running, t2 ready placement", "t1 shutdown, t2 ready predecessor"
	for name, c := range map[string]struct {
		drain       api.Drain
		early, late string
	}{
		"none":       {api.Drain{}, waits, waits},
		"a deadline": {api.Drain{Deadline: types.DurationProto(time.Minute)}, waits, evicted},
		"forced":     {api.Drain{Deadline: types.DurationProto(0)}, evicted, evicted},
		"Docker's":   {api.Drain{Evict: true}, evicted, evicted},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.report("t1@a running")
			c.drain.Since = store.Timestamp(f.Now)
			f.nodeA(func(n *api.Node) { n.Spec.Availability, n.Spec.Drain = api.NodeSpec_DRAIN, &c.drain })
			f.report("t2 unplaced")
			f.want(c.early)
			f.pass(time.Minute)
			f.want(c.late)
		})
	}
}

func TestFateOfAnIncumbent(t *testing.T) {
	const hour = time.Hour
	lostLongAgo := with{aIsDownFor(hour)}
	needsItsVolume := func(f *fixture) { f.task("t2").VolumeWait = api.VolumeWait_VOLUME_WAIT_INCUMBENT }
	runStage(t, []stageCase[fate]{
		{"an update is on its way", scene{"1@a running old, 1@b starting", specs{startFirst}, nil}, stays},
		{"the new task runs", scene{"1@a running old, 1@b running", specs{startFirst}, nil}, yields},
		{"it needs the volume", scene{"1@a running old, 1@b assigned", specs{startFirst}, with{needsItsVolume}}, yields},
		{"the update was rolled back", scene{"1@a running, 1@b running old", specs{startFirst}, nil}, reinstated},
		{"there is no reason any more", scene{tasks: "1@a running, 1@b ready held"}, reinstated},
		{"a move is on its way", scene{"1@a running moves, 1@b ready held", nil, with{justCreated}}, stays},
		{"a move takes too long", scene{tasks: "1@a running moves, 1@b ready held"}, reinstated},
		{"a drain has nowhere to go", scene{"1@a running, 1 unplaced held", nil, with{aIsDrained}}, stays},
		{"a lost node's slot runs again", scene{"1@a running, 1@b running", nil, with{aIsDownFor(hour)}}, stops},
		{"it has newer data", scene{"1@a running, 1@b running home=a", specs{volume}, with{aIsDownFor(hour)}}, stops},
		{"the node returns too late", scene{"1@a running, 1@b running home=a", specs{volume}, nil}, yields},
		{"a sticky slot loses its node", scene{"1@a running, 1 new held", specs{sticky}, with{aIsDownFor(hour)}}, reinstated},
		{"a slot waits for its home", scene{"1@a running, 1@b ready held home=a", specs{volume}, lostLongAgo}, reinstated},
		{"the incumbent has failed", scene{tasks: "1@a failed, 1@b ready held"}, stops},
		{"it has settled during a drain", scene{"1@a running home=b, 1 unplaced held home=b", specs{volume}, with{aIsDrained}}, stays},
		{"its home was removed", scene{"1@a running young home=b, 1 unplaced held home=b", specs{volume}, with{aIsDrained, bIsGone}}, stays},
		{"it has done its work", scene{"1@a complete, 1@b ready held", specs{noRestart}, nil}, reinstated},
	}, func(p *pass) fate {
		s := p.slots.all[0]
		return p.handovers().fateOf(s, s.tasks[1])
	})
}

func bIsGone(f *fixture) { delete(f.nodes, "b") }

func justCreated(f *fixture) { f.task("t2").Meta.CreatedAt = f.ago(0) }
