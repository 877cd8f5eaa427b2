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
		{"a task moves", scene{both, two, with{balances}}, "t1 moves"},
		{"not to a new node", scene{both, two, with{balances, bIsNew}}, "later"},
		{"unless a user asks", scene{both, two, with{balances, bIsNew, asked}}, "t1 moves"},
		{"the request is fulfilled", scene{"1@b running", nil, with{balances, asked}}, "nothing"},
		{"it outlasts an update", scene{both, two, with{balances, asked, inUpdate}}, "still asked"},
		{"but not a pause", scene{both, two, with{balances, asked, inPause}}, "nothing"},
		{"nor a move that has failed", scene{"1@a running moves", nil, with{balances, asked}}, "nothing"},
		{"tasks stay with their volumes", scene{both, specs{replicas(2), volume}, with{balances}}, "nothing"},
		{"one is enough on request", scene{both, specs{replicas(2), volume}, with{balances, asked}}, "t2 moves"},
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
