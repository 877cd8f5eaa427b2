package reconcile

import (
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

func TestJudge(t *testing.T) {
	config := func(c api.UpdateConfig) specs { return specs{replicas(2), updates(c)} }
	plain, canary := config(api.UpdateConfig{}), config(api.UpdateConfig{Canary: 1})
	promotesAfter := func(d time.Duration) specs {
		return config(api.UpdateConfig{Canary: 1, PromoteAfter: types.DurationProto(d)})
	}
	rollsBack := config(api.UpdateConfig{FailureAction: api.UpdateConfig_ROLLBACK})
	tolerant, tolerantCanary := config(api.UpdateConfig{MaxFailureRatio: 0.5}), config(api.UpdateConfig{MaxFailureRatio: 0.5, Canary: 1})
	deadline := config(api.UpdateConfig{ProgressDeadline: types.DurationProto(time.Minute)})
	hasPrevious := func(f *fixture) { f.Service.PreviousSpec = &api.ServiceSpec{} }
	const failed, works = "1@a failed, 2@a running old", "1@a running, 2@a running old"

	runStage(t, []stageCase[string]{
		{"it goes on", scene{works, plain, with{inUpdate}}, "updating"},
		{"all tasks work", scene{"1@a running, 2@a running", plain, with{inUpdate}}, "completed"},
		{"one is monitored", scene{"1@a running, 2@a running young", plain, with{inUpdate}}, "updating"},
		{"a task has failed", scene{failed, plain, with{inUpdate}}, "fails: paused"},
		{"within the ratio", scene{failed, tolerant, with{inUpdate}}, "updating"},
		{"the action is to roll back", scene{failed, rollsBack, with{inUpdate, hasPrevious}}, "fails: rolls back"},
		{"there is nothing to roll back to", scene{failed, rollsBack, with{inUpdate}}, "fails: paused"},
		{"a rollback fails", scene{failed, rollsBack, with{inRollback, hasPrevious}}, "fails: rollback_paused"},
		{"a task hangs", scene{"1@a preparing, 2@a running", plain, with{inUpdate}}, "updating stalled"},
		{"beyond the deadline", scene{"1@a preparing, 2@a running", deadline, with{inUpdate}}, "fails: paused"},

		{"the canary is monitored", scene{"1@a running young, 2@a running old", canary, with{inUpdate}}, "updating"},
		{"it works", scene{works, canary, with{inUpdate}}, "paused held"},
		{"it fails, whatever the ratio", scene{failed, tolerantCanary, with{inHold}}, "fails: paused"},
		{"its time has not come", scene{works, promotesAfter(time.Hour), with{inHold}}, "paused held"},
		{"it has", scene{works, promotesAfter(time.Minute), with{inHold}}, "updating promoted"},
		{"another canary is wanted", scene{works, config(api.UpdateConfig{Canary: 2}), with{inHold}}, "updating"},
	}, func(p *pass) string {
		found := p.surveyor().survey(p.slots.occupied())
		r := p.judge().review(found)
		if r.givesTurns {
			p.follow(r)
			r = p.judge().conclude(found, 0)
		}
		return describeRuling(r)
	})
}

func describeRuling(r ruling) string {
	switch {
	case r.failed != nil && r.failed.rollBack != "":
		return "fails: rolls back"
	case r.failed != nil:
		return "fails: " + stateWord(r.failed.status)
	case r.status.Canary.GetPromoted():
		return stateWord(r.status) + " promoted"
	case r.status.Canary != nil:
		return stateWord(r.status) + " held"
	case r.status.Progress.GetStalled():
		return stateWord(r.status) + " stalled"
	}
	return stateWord(r.status)
}

func stateWord(s *api.UpdateStatus) string { return strings.ToLower(s.GetState().String()) }
