package reconcile

import (
	"testing"
	"time"

	"holdfast/api"
)

func TestOvertaking(t *testing.T) {
	const twoOld = "1@a running old, 2@b running old"

	overtaken := func(f *fixture) { f.Service.RolledOut.Task.GetContainer().Image = "first" }
	secondHas := func(image string) func(*fixture) {
		return func(f *fixture) { f.Tasks[1].Spec.GetContainer().Image = image }
	}
	recorded := func(r api.VersionRecord) func(*fixture) {
		return func(f *fixture) {
			f.Service.VersionRecords = []*api.VersionRecord{&r}
			for _, t := range f.Tasks {
				t.SpecVersion = &api.Version{Index: 5}
			}
		}
	}
	unpromoted := recorded(api.VersionRecord{Revision: 6, NeverPromoted: true})
	failed := recorded(api.VersionRecord{Revision: 5, Outcome: api.VersionRecord_FAILED})
	failedBefore := recorded(api.VersionRecord{Revision: 4, Outcome: api.VersionRecord_FAILED})
	returns := func(f *fixture) { f.Service.RolledOut.Task = f.Service.Spec.Task.Copy() }
	silent := func(f *fixture) { f.Confirmed = func(string) time.Time { return f.Now.Add(-time.Hour) } }
	secretRemoved := func(f *fixture) { f.lacksSecret = true }

	runStage(t, []stageCase[string]{
		{"the overtaken spec has stayed up", scene{twoOld, nil, with{inUpdate, overtaken}}, "app:0"},
		{"beside a canary", scene{"1@a running, 2@b running old", nil, with{inHold, overtaken}}, "app:0"},
		{"an earlier version has failed", scene{twoOld, nil, with{inUpdate, overtaken, failedBefore}}, "app:0"},
		{"a global service", scene{"0@a running old, 0@b running old", specs{everywhere}, with{inUpdate, overtaken}}, "app:0"},
		{"it is recorded already", scene{twoOld, nil, with{inUpdate}}, ""},
		{"no task has it any more", scene{"1@a running", nil, with{inUpdate, overtaken}}, ""},
		{"a slot has the recorded spec", scene{twoOld, nil, with{inUpdate, overtaken, secondHas("first")}}, ""},
		{"a slot has a third spec", scene{twoOld, nil, with{inUpdate, overtaken, secondHas("third")}}, ""},
		{"a task has just started", scene{twoOld + " young", nil, with{inUpdate, overtaken}}, ""},
		{"a task follows crashes", scene{twoOld + " crashing", nil, with{inUpdate, overtaken}}, ""},
		{"it has crashed in another slot", scene{"1@a failed old stopped, 1@a running, 2@b running old", nil, with{inUpdate, overtaken}}, ""},
		{"the engines are silent", scene{twoOld, nil, with{inUpdate, overtaken, silent}}, ""},
		{"it was never promoted", scene{twoOld, nil, with{inUpdate, overtaken, unpromoted}}, ""},
		{"it has failed", scene{twoOld, nil, with{inUpdate, overtaken, failed}}, ""},
		{"its secret was removed", scene{twoOld, nil, with{inUpdate, overtaken, secretRemoved}}, ""},
		{"it is being rolled back", scene{twoOld, nil, with{inRollback, overtaken}}, ""},
		{"the recorded spec is deployed again", scene{twoOld, nil, with{inUpdate, returns}}, ""},
	}, func(p *pass) string {
		if found := p.overtaking().decide(p.slots.all); found != nil {
			return found.rolledOut.Task.GetContainer().Image
		}
		return ""
	})
}
