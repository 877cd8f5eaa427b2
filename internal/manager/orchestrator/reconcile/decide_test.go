package reconcile

import (
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

func TestDecider(t *testing.T) {
	const day = OrphanDelay
	calm, nodeDown := waitFor(api.SlotState_NOTHING), waitFor(api.SlotState_NODE_DOWN)
	hasAddress := func(f *fixture) { f.task("t1").Networks = []*api.NetworkAttachment{{}} }
	clockJumped := func(f *fixture) { f.ClockDistrusted = true }
	startDeadline := func(s *api.ServiceSpec) { s.StartDeadline = types.DurationProto(time.Minute) }
	runStage(t, []stageCase[decision]{
		{"a task runs", scene{tasks: "1@a running"}, calm},
		{"an outdated one waits for its turn", scene{"1@a running old", nil, with{inUpdate}}, calm},
		{"so does one on a drained node", scene{"1@a running", nil, with{aIsDrained}}, calm},

		{"a held task", scene{tasks: "1@a ready held"}, decision{action: actionTryStart}},
		{"an outdated one", scene{"1@a starting old", nil, with{inUpdate}}, replaceBecause(whyUpdated)},
		{"in a paused rollout", scene{"1@a starting old", nil, with{inPause}}, calm},
		{"a move without room", scene{tasks: "1@a unplaced"}, replaceBecause("its node does not have enough capacity")},
		{"a pull that hangs", scene{"1@a preparing", specs{startDeadline}, nil}, replaceBecause("its node did not start it")},

		{"the node is down", scene{"1@a running", nil, with{aIsDownFor(0)}}, decision{action: actionHandOver}},
		{"before the task ran", scene{"1@a starting", nil, with{aIsDownFor(0)}}, replaceBecause(whyNodeDown)},
		{"a sticky slot", scene{"1@a running", specs{sticky}, with{aIsDownFor(day)}}, nodeDown},
		{"with an address", scene{"1@a running", specs{sticky}, with{aIsDownFor(day), hasAddress}}, nodeDown},
		{"a global task with one", scene{"0@a running", specs{everywhere}, with{aIsDownFor(day), hasAddress}}, replaceBecause(whyNodeDown)},
		{"by a wrong clock", scene{"0@a running", specs{everywhere}, with{aIsDownFor(day), hasAddress, clockJumped}}, nodeDown},
		{"a task that runs once", scene{"1@a running", specs{noRestart}, with{aIsDownFor(day), hasAddress}}, abortBecause(whyNodeDown)},
		{"an exclusive one", scene{"1@a running", specs{never}, with{aIsDownFor(day), hasAddress}}, nodeDown},

		{"the node was removed", scene{"1@a running", nil, with{aIsRemoved}}, replaceBecause("its node was removed")},
		{"under a task that runs once", scene{"1@a running", specs{noRestart}, with{aIsRemoved}}, abortBecause("its node was removed")},

		{"a task has failed", scene{tasks: "1@a failed"}, decision{action: actionRestart}},
		{"before it was due", scene{tasks: "1@a rejected held delayed"}, waitFor(api.SlotState_RESTART_DELAY)},
		{"without restarts", scene{"1@a failed", specs{noRestart}, nil}, decision{action: actionFinish}},
		{"with an earlier spec", scene{"1@a failed old", nil, with{inUpdate}}, replaceBecause("")},
		{"which it keeps", scene{"1@a failed old", nil, with{inPause}}, decision{action: actionRestart}},
		{"it was lost with its engine", scene{tasks: "1@a orphaned"}, replaceBecause("")},

		{"a final task gets a new spec", scene{"1@a failed old final", nil, with{inUpdate}}, replaceBecause("")},
		{"in its turn, if it is done", scene{"1@a complete old final", nil, with{inUpdate}}, decision{action: actionFinish}},
		{"an aborted task still stops", scene{tasks: "1@a running final"}, decision{action: actionNone}},
	}, func(p *pass) decision { return p.decider().decide(p.slots.all[0]) })
}

func TestNeedsRetry(t *testing.T) {
	resumed := func(f *fixture) { f.Service.UpdateStatus.Retrying, f.Service.UpdateStatus.StartedAt = true, f.ago(0) }
	runStage(t, []stageCase[bool]{
		{"it had failed", scene{"1@a failed final", nil, with{inUpdate, resumed}}, true},
		{"it awaits its restart", scene{"1@a ready held crashing", nil, with{inUpdate, resumed}}, true},
		{"it runs", scene{"1@a running crashing", nil, with{inUpdate, resumed}}, false},
		{"it has not had its turn", scene{"1@a failed old", nil, with{inUpdate, resumed}}, false},
		{"nothing was resumed", scene{"1@a failed", nil, with{inUpdate}}, false},
	}, func(p *pass) bool { return p.decider().needsRetry(p.slots.all[0]) })
}
