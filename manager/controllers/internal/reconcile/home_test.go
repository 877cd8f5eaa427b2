package reconcile

import (
	"testing"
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
