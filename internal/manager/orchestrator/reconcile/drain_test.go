package reconcile

import (
	"testing"
)

func TestDrainer(t *testing.T) {
	drained := with{aIsDrained}
	runStage(t, []stageCase[string]{
		{"one at a time", scene{"1@a running, 2@a running, 3@b running", nil, drained}, "t1"},
		{"all with start-first", scene{"1@a running, 2@a running, 3@b running", specs{startFirst}, drained}, "t1, t2"},
		{"one is moving", scene{"1@a running, 1 new held, 2@a running", nil, drained}, ""},
		{"another slot is about to run", scene{"1@b starting, 2@a running", nil, drained}, ""},
		{"it has no node", scene{"1 unplaced, 2@a running", nil, drained}, "t2"},
		{"it keeps crashing", scene{"1@b starting crashing, 2@a running", nil, drained}, "t2"},
	}, func(p *pass) string { return list(p.drainer().due(p.slots.occupied()), currentID) })
}
