package reconcile

import (
	"testing"

	"holdfast/api"
)

func TestSpecOfAddedSlot(t *testing.T) {
	two := specs{replicas(2)}
	oneCanary := func(s *api.ServiceSpec) { s.Update = &api.UpdateConfig{Canary: 1} }
	runStage(t, []stageCase[bool]{
		{"an update goes on", scene{"1@a running old", two, with{inUpdate}}, false},
		{"a slot has not had its turn", scene{"1@a running, 2@b running old", two, with{inPause}}, true},
		{"an old task still serves", scene{"1@a running old, 1@b running", two, with{inPause}}, true},
		{"no new task runs", scene{"1@a failed final", two, with{inPause}}, true},
		{"there is no task", scene{"", two, with{inPause}}, true},
		{"the only slot is a canary", scene{"1@a running", specs{oneCanary}, with{inHold}}, true},
		{"the only slot is a canary that has failed", scene{"1@a running", specs{oneCanary}, with{inPause}}, true},
		{"all slots run the new spec", scene{"1@a running, 2@b running", two, with{inPause}}, false},
		{"an added slot is still starting", scene{"1@a running, 2@b starting", two, with{inPause}}, false},
	}, func(p *pass) bool { return p.templates.forAddedSlot().earlier })
}
