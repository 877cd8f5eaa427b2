package reconcile

import (
	"testing"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/orchestration/task"
)

func TestGlobalSlots(t *testing.T) {
	bJoinsLater := func(f *fixture) { f.nodes["b"].Meta.CreatedAt = f.ago(0) }
	onlyTheNewSpecAllowsA := func(f *fixture) { f.Service.RolledOut.Task.Placement = &api.Placement{Constraints: []string{"x"}} }
	runStage(t, []stageCase[string]{
		{"each node gets a task", scene{"0@a running", specs{everywhere}, nil}, "t1 running; fill b"},
		{"a paused node keeps its task", scene{"0@a running", specs{everywhere}, with{aIsPaused}}, "t1 running frozen; fill b"},
		{"and gets no other", scene{"", specs{everywhere}, with{aIsPaused}}, "; fill b"},
		{"a drained node", scene{"0@a running", specs{everywhere}, with{aIsDrained}}, "vacant shutdown frozen; fill b"},
		{"a node that does not fit", scene{"0@a running", specs{everywhere, constrained}, with{aIsLabeled}}, "vacant shutdown frozen; fill b"},
		{"a removed node", scene{"0@a running", specs{everywhere}, with{aIsRemoved}}, "vacant remove frozen; fill b"},
		{"a final task stays", scene{"0@a failed final", specs{everywhere}, with{aIsDrained}}, "t1 shutdown frozen; fill b"},
		{"a job's task is given up", scene{"0@a running", specs{globalJob}, with{aIsDrained, bJoinsLater}}, "t1 shutdown frozen; fill "},
		{"one that is done stays", scene{"0@a complete", specs{globalJob}, with{aIsRemoved, bJoinsLater}}, "t1 complete frozen; fill "},
		{"a paused rollout adds no node", scene{"", specs{everywhere}, with{inPause, onlyTheNewSpecAllowsA, aIsLabeled}}, "; fill b"},
	}, func(p *pass) string {
		p.global().leaveNodes(p.slots.all, p.editor())
		slots := list(p.slots.all, func(s *slot) string {
			text := currentID(s) + " " + display.Word(s.tasks[0].DesiredState)
			if s.frozen {
				text += " frozen"
			}
			return text
		})
		return slots + "; fill " + list(p.global().vacancies(p.slots), func(s task.Slot) string { return s.NodeID })
	})
}
