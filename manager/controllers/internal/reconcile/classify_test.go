package reconcile

import (
	"testing"

	"holdfast/api"
)

func TestClassifier(t *testing.T) {
	newPlacement := func(f *fixture) { constrained(&f.Service.Spec) }
	newCredentials := func(f *fixture) {
		f.Service.Spec.Task.GetContainer().PullOptions = &api.ContainerSpec_PullOptions{RegistryAuth: "new"}
	}
	runStage(t, []stageCase[string]{
		{"slots are sorted", scene{tasks: "2@a running, 1@b running"}, "t2, t1"},
		{"the newest task is current", scene{tasks: "1@a running, 1 new held"}, "t2"},
		{"history is not", scene{tasks: "1@a shutdown stopped"}, "vacant"},
		{"a final task is", scene{tasks: "1@a failed final"}, "t1"},
		{"another image", scene{tasks: "1@a running old"}, "t1 outdated"},
		{"a job that has begun", scene{"1@a running old, 2@a ready old", specs{oneJob}, nil}, "t1, t2 outdated"},
		{"a placement that the node meets", scene{"1@a running, 2 new", nil, with{newPlacement}}, "t1, t2 outdated"},
		{"one that it does not", scene{"1@a running", nil, with{newPlacement, aIsLabeled}}, "t1 outdated"},
		{"one for a removed node", scene{"1@a running", nil, with{newPlacement, aIsRemoved}}, "t1"},
		{"new credentials", scene{"1@a running, 2@a rejected", nil, with{newCredentials}}, "t1, t2 outdated"},
		{"a removed service", scene{"1@a running", nil, with{func(f *fixture) { f.Service = nil }}}, "vacant"},
	}, func(p *pass) string {
		return list(p.slots.all, func(s *slot) string {
			if s.current != nil && s.current.outdated {
				return s.current.ID + " outdated"
			}
			return currentID(s)
		})
	})
}
