package reconcile

import (
	"fmt"
	"testing"

	"holdfast/api"
	"holdfast/internal/cli/display"
)

func TestBeginning(t *testing.T) {
	resumed := func(f *fixture) { f.Service.UpdateStatus.StartedAt, f.Service.UpdateStatus.Retrying = nil, true }
	upgraded := func(f *fixture) { f.Service.UpdateStatus.Progress = nil }
	interrupted := func(f *fixture) { f.Tasks[0].SlotState = &api.SlotState{Interrupted: true} }
	servedBefore := func(n uint64) func(*fixture) {
		return func(f *fixture) { f.Tasks[0].SlotState = &api.SlotState{Interrupted: true, ServedBefore: n} }
	}
	changedAgain := func(f *fixture) { f.Service.UpdateStatus, f.Service.RolledOut.Task.GetContainer().Image = nil, "first" }
	runStage(t, []stageCase[string]{
		{"nothing is outdated", scene{tasks: "1@a running"}, "nothing"},
		{"a task is", scene{tasks: "1@a running old, 2 unplaced old"}, `updating, 1 served, from "app:0"`},
		{"its spec has never run", scene{tasks: "1 unplaced old"}, `updating, 0 served, from ""`},
		{"it has run before a restart", scene{tasks: "1@a failed old stopped, 1 new old held"}, `updating, 0 served, from "app:0"`},
		{"the rollout goes on", scene{"1@a running old", nil, with{inUpdate}}, "nothing"},
		{"it was resumed", scene{"1 unplaced, 2@a running old", nil, with{inUpdate, resumed, interrupted}}, `updating, 2 served, from "app:0"`},
		{"a slot had no room", scene{"1 unplaced, 2@a running old", nil, with{inUpdate, resumed}}, `updating, 1 served, from "app:0"`},
		{"after an upgrade", scene{"1@a failed, 2@a running old", nil, with{inUpdate, resumed, upgraded}}, `updating, 2 served, from "app:0"`},
		{"no record of its progress", scene{"1@a failed, 2@a running old", nil, with{inUpdate, upgraded}}, `updating, 2 served, from "app:0"`},
		{"it was overtaken", scene{"1@a running old", nil, with{inUpdate, changedAgain}}, `updating, 1 served, from "first"`},
		{
			"an interrupted slot is still missed",
			scene{"1 unplaced old, 2@a running old", nil, with{inUpdate, changedAgain, servedBefore(2)}},
			`updating, 2 served, from "first"`,
		},
		{
			"another slot has just taken its room",
			scene{"1 unplaced old, 2@a running old", nil, with{inUpdate, changedAgain, servedBefore(1)}},
			`updating, 1 served, from "first"`,
		},
		{"it has completed", scene{"1@a running old", nil, with{rollingOut(api.UpdateStatus_COMPLETED)}}, "nothing"},
	}, func(p *pass) string {
		begun := p.beginning().decide(p.slots.occupied())
		if begun == nil {
			return "nothing"
		}
		from := begun.rolledOut.GetTask().GetContainer().GetImage()
		return fmt.Sprintf("%s, %d served, from %q", display.Word(begun.status.State), begun.status.Progress.IdleSlots, from)
	})
}
