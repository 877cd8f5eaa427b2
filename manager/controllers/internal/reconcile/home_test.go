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
		{"the task has not run", scene{"1@a starting", data, nil}, ""},
		{"the first task", scene{"1@a running young", data, nil}, "a"},
		{"a young task elsewhere", scene{"1@b running young home=a", data, nil}, "a"},
		{"one that has settled", scene{"1@b running home=a", data, nil}, "b"},
		{"one that has failed at once", scene{"1@b failed home=a", data, nil}, "a"},
		{"the home was removed", scene{"1@b running young home=a", data, with{aIsRemoved}}, "b"},
	}, func(p *pass) string { return p.homes.of(p.slots.all[0].current).id })
}

func TestSlotWaitsForItsDataAfterARestore(t *testing.T) {
	data := specs{volume}
	silent := with{aIsDownFor(time.Hour), func(f *fixture) { f.nodes["a"].Status.Unheard = true }}
	joinsAgain := func(f *fixture) {
		a, b := f.nodes["a"], f.nodes["b"]
		a.Description, b.Description = &api.NodeDescription{Hostname: "a"}, &api.NodeDescription{Hostname: "a"}
		a.Status.Addr, b.Status.Addr, b.Meta.CreatedVersion.Index = "10.0.0.1", "10.0.0.1", 99
	}
	runStage(t, []stageCase[bool]{
		{"at its home", scene{"1@a running", data, silent}, true},
		{"it was starting in the backup", scene{"1@a starting", data, silent}, true},
		{"no volume", scene{"1@a running", nil, silent}, false},
		{"the node has connected since", scene{"1@a running", data, with{aIsDownFor(time.Hour)}}, false},
		{"the machine has joined again", scene{"1@a running", data, append(silent, joinsAgain)}, false},
	}, func(p *pass) bool { return p.outages.boundToNode(p.slots.all[0].current) })
}
