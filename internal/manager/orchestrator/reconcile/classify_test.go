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
	published := func(ofTask, ofService uint32) with {
		return with{func(f *fixture) {
			spec := &api.EndpointSpec{Ports: []*api.PortConfig{{TargetPort: 80}}}
			f.task("t1").Endpoint = &api.Endpoint{Spec: spec, Ports: []*api.PortConfig{{TargetPort: 80, PublishedPort: ofTask}}}
			f.Service.Endpoint = &api.Endpoint{Spec: spec, Ports: []*api.PortConfig{{TargetPort: 80, PublishedPort: ofService}}}
			f.Service.Spec.Endpoint = spec
		}}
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
		{"the same automatic port", scene{"1@a running", nil, published(30000, 30000)}, "t1"},
		{"another one", scene{"1@a running", nil, published(30000, 30001)}, "t1 outdated"},
		{"the task has none yet", scene{"1 new", nil, published(0, 30000)}, "t1"},
		{"the service has none yet", scene{"1@a running", nil, published(30000, 0)}, "t1"},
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
