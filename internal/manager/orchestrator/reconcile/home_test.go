package reconcile

import (
	"testing"
	"time"

	"holdfast/api"
)

func TestHomeOfASlot(t *testing.T) {
	data := specs{volume}
	runStage(t, []stageCase[string]{
		{"no volume", scene{tasks: "1@a running"}, ""},
		{"a global service", scene{"0@a running", specs{volume, everywhere}, nil}, ""},
		{"the task has no node", scene{"1 unplaced", data, nil}, ""},
		{"it may have started", scene{"1@a starting", data, nil}, "a"},
		{"the home was removed", scene{"1 unplaced home=a", data, with{aIsRemoved}}, "a"},
		{"the last release has let it run elsewhere", scene{"1@b running young home=a", data, nil}, "b"},
		{"it has never run there", scene{"1@b starting home=a", data, nil}, "a"},
		{"an ephemeral node", scene{"1@a running home=a", data, with{aIsEphemeral}}, ""},
	}, func(p *pass) string { return p.homes.of(p.slots.all[0].current).id })
}

func aIsEphemeral(f *fixture) {
	f.nodes["a"].Spec.Annotations.Labels = map[string]string{"holdfast.ephemeral": "true"}
}

// A task that is given up could come back with its node, beside its successor.
func TestTaskWithDataIsNeverGivenUp(t *testing.T) {
	f := newFixture(t, volume)
	f.report("t1@a running")
	f.task("t1").Networks = []*api.NetworkAttachment{{}}
	f.nodeA(down)
	f.pass(2 * OrphanDelay)
	f.want("t1 running node_down")

	f.change(replicas(0))
	f.change(replicas(1))
	f.pass(2 * OrphanDelay)
	f.nodeA(up)
	f.report("t2@a ready")
	f.pass(time.Hour)
	f.want("t1 remove, t2 ready predecessor")
}

// An engine deletes the anonymous volumes of a task that is removed.
func TestScalingKeepsEndedTasks(t *testing.T) {
	f := newFixture(t)
	f.HistoryLimit = 5
	f.report("t1@a running", "t1 failed")
	f.change(replicas(0))
	f.want("t1 shutdown")
}
