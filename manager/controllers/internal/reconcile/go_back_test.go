package reconcile

import (
	"testing"

	"holdfast/api"
)

// A slot that serves must also serve at its earlier home, even if it is in the middle of an update that does not get on.
func TestGoingBackKeepsASpecThatWorks(t *testing.T) {
	sentBack := func(f *fixture) {
		f.Service.LeftData = []*api.LeftData{{Slot: 1, NodeID: "a", Decision: api.LeftData_GO_BACK}}
	}
	rejected := func(f *fixture) { f.task("t2").Status.State, f.task("t2").RunningAt = api.TaskState_REJECTED, nil }
	updating := rollingOut(api.UpdateStatus_UPDATING)

	runStage(t, []stageCase[bool]{
		{"the new spec is rejected", scene{"1@b running old, 1@b failed", specs{volume}, with{updating, rejected, sentBack}}, true},
		{"the update is paused", scene{"1@b running old, 1@b ready held", specs{volume}, with{inPause, sentBack}}, true},
		{"the update goes on", scene{"1@b running old, 1@b ready held", specs{volume}, with{updating, sentBack}}, false},
		{"the new spec runs", scene{"1@b running old, 1@b running", specs{volume}, with{inPause, sentBack}}, false},
	}, func(p *pass) bool {
		s := p.slots.all[0]
		p.editor().sendHome(s)
		return s.current.outdated
	})
}
