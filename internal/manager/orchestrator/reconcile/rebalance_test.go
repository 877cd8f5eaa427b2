package reconcile

import (
	"testing"
)

func TestRebalancer(t *testing.T) {
	const both = "1@a running, 2@a running"
	two := specs{replicas(2)}
	asked := func(f *fixture) { f.Service.Rebalancing = true }
	bIsNew := func(f *fixture) { f.nodes["b"].Status.Since = f.ago(0) }
	runStage(t, []stageCase[string]{
		{"a task moves", scene{both, two, nil}, "t1 moves"},
		{"not to a new node", scene{both, two, with{bIsNew}}, "later"},
		{"unless a user asks", scene{both, two, with{bIsNew, asked}}, "t1 moves"},
		{"the request is fulfilled", scene{"1@b running", nil, with{asked}}, "nothing"},
		{"it outlasts an update", scene{both, two, with{asked, inUpdate}}, "still asked"},
		{"but not a pause", scene{both, two, with{asked, inPause}}, "nothing"},
		{"nor a move that has failed", scene{"1@a running moves", nil, with{asked}}, "nothing"},
		{"tasks stay with their volumes", scene{both, specs{replicas(2), volume}, nil}, "nothing"},
		{"even on request", scene{both, specs{replicas(2), volume}, with{asked}}, "nothing"},
	}, func(p *pass) string {
		switch m := p.rebalancer().next(p.slots.occupied(), p.service.Rebalancing); {
		case m.slot != nil:
			return currentID(m.slot) + " moves"
		case m.stillAsked:
			return "still asked"
		case !m.retryAt.IsZero():
			return "later"
		}
		return "nothing"
	})
}
