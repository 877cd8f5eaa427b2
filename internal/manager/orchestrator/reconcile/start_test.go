package reconcile

import (
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
)

func TestStartGate(t *testing.T) {
	const starts = api.SlotState_NOTHING
	runStage(t, []stageCase[api.SlotState_Wait]{
		{"nothing is in the way", scene{tasks: "1 new held"}, starts},
		{"the restart delay", scene{tasks: "1 new held delayed"}, api.SlotState_RESTART_DELAY},
		{"a dependency", scene{"1 new held", nil, with{lacksDependency}}, api.SlotState_DEPENDENCY},
		{"which is not awaited for ever", scene{"1@a failed stopped, 1 new held", nil, with{lacksDependency}}, starts},
		{"the predecessor stops", scene{tasks: "1@a running stopped, 1 new held"}, api.SlotState_PREDECESSOR},
		{"the incumbent waits for the image", scene{tasks: "1@a running, 1@b preparing held"}, api.SlotState_PLACEMENT},
		{"and is then stopped", scene{tasks: "1@a running, 1@b ready held"}, api.SlotState_PREDECESSOR},
		{"unless the order is start-first", scene{"1@a running, 1 new held", specs{startFirst}, nil}, starts},
		{"its node has just gone", scene{"1@a running, 1@b ready held", nil, with{aIsDownFor(0)}}, api.SlotState_NODE_DOWN},
		{"its node is lost", scene{"1@a running, 1@b ready held", nil, with{aIsDownFor(time.Hour)}}, starts},
		{"and could be chosen again", scene{"1@a running, 1 new held", nil, with{aIsDownFor(time.Hour)}}, api.SlotState_PLACEMENT},
	}, func(p *pass) api.SlotState_Wait {
		s := p.slots.all[0]
		p.startGate().tryStart(s)
		if wait := s.current.SlotState.Wait; task.Held(s.current.Task) != (wait != starts) {
			t.Errorf("the task waits for %v, and its desired state is %v", wait, s.current.DesiredState)
		}
		return s.current.SlotState.Wait
	})
}
