package reconcile

import (
	"testing"

	"holdfast/api"
)

// A slot that serves must also serve at its earlier home, even if it is in the middle of an update that does not get on.
func TestGoingBackKeepsASpecThatWorks(t *testing.T) {
	rejected := func(f *fixture) { f.task("t2").Status.State, f.task("t2").RunningAt = api.TaskState_REJECTED, nil }
	updating := rollingOut(api.UpdateStatus_UPDATING)

	runStage(t, []stageCase[bool]{
		{"the new spec is rejected", scene{"1@b running old, 1@b failed", specs{volume}, with{updating, rejected}}, true},
		{"the update is paused", scene{"1@b running old, 1@b ready held", specs{volume}, with{inPause}}, true},
		{"the update goes on", scene{"1@b running old, 1@b ready held", specs{volume}, with{updating}}, false},
		{"the new spec runs", scene{"1@b running old, 1@b running", specs{volume}, with{inPause}}, false},
	}, func(p *pass) bool {
		s := p.slots.all[0]
		p.editor().rehome(s, home{id: "a"})
		return s.current.outdated
	})
}
