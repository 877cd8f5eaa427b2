package reconcile

import (
	"fmt"
	"testing"
	"time"

	"holdfast/api"
)

func TestCollectedWrites(t *testing.T) {
	const history = "1@a failed stopped, 1@a failed stopped, 1@a running"
	keeps := func(n int) with { return with{func(f *fixture) { f.HistoryLimit = n }} }
	dependent := func(s *api.ServiceSpec) { s.DependsOn = []*api.Dependency{{Service: "db"}} }
	runStage(t, []stageCase[string]{
		{"nothing has changed", scene{history, nil, keeps(3)}, ""},
		{"no limit", scene{history, nil, keeps(-1)}, ""},
		{"the current task counts", scene{history, nil, keeps(2)}, "delete t1"},
		{"each in a transaction", scene{history, nil, keeps(0)}, "delete t2, delete t1"},
		{"the attempts raise the limit", scene{history, specs{restarts(0, 2, 0)}, keeps(1)}, ""},
		{"a rule reads one", scene{history, specs{dependent}, keeps(0)}, "delete t1"},
		{"an engine has a removed task", scene{"1@a running removed, 2@a shutdown removed", nil, keeps(-1)}, "delete t2"},
		{"its node is gone", scene{"1@a running removed", nil, with{aIsDownFor(OrphanDelay)}}, "delete t1"},
		{"but it is exclusive", scene{"1@a running removed", specs{never}, with{aIsDownFor(OrphanDelay)}}, ""},
	}, func(p *pass) string {
		return list(p.collector().collect(p.slots).Slots, func(s SlotChange) string {
			if len(s.Tasks) != 1 || s.Tasks[0].New != nil {
				return fmt.Sprint(s)
			}
			return "delete " + s.Tasks[0].Old.ID
		})
	})
}

func TestHomesAreWrittenFirst(t *testing.T) {
	result := Service(scene{"1@a running", specs{volume, replicas(0)}, nil}.input(t))
	if homes := result.Service.GetHomes(); len(result.Slots) > 0 || len(homes) != 1 || homes[0].NodeID != "a" {
		t.Errorf("the result is %+v", result)
	}
}

func TestTimers(t *testing.T) {
	runStage(t, []stageCase[time.Duration]{
		{"none", scene{tasks: "1@a running"}, 0},
		{"the restart delay", scene{tasks: "1 new held delayed"}, time.Minute},
		{"a task must stop", scene{tasks: "1@a running stopped"}, defaultGrace + reportMargin},
		{"a node is down", scene{"1@a running", nil, with{aIsDownFor(0)}}, noticeDelay},
		{"and stays so", scene{"1@a running", nil, with{aIsDownFor(time.Hour)}}, OrphanDelay - time.Hour},
		{"the monitor period", scene{"1@a running young", nil, with{inUpdate}}, 4 * time.Second},
	}, func(p *pass) time.Duration { return max(0, p.collector().timers.find(p.slots).next.Sub(p.clock.now)) })
}
