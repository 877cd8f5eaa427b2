package reconcile

import (
	"slices"
	"testing"
	"time"

	"holdfast/api"
)

// balancer is a cluster in which every task fits instead of another, and the first movable task should go to the node b.
type balancer struct{ *fixture }

func (b balancer) Next(_ *api.Service, movable []*api.Task, _ time.Time) (*api.Task, *api.Node) {
	if i := slices.IndexFunc(movable, func(t *api.Task) bool { return t.NodeID != "b" }); i >= 0 {
		return movable[i], b.nodes["b"]
	}
	return nil, nil
}

func (balancer) Begin(*api.Task, *api.Node) {}

func (balancer) FitsInstead(*api.Service, *api.Task, *api.Task, time.Time) bool { return true }

func balances(f *fixture) { f.Balancer = balancer{f} }

func TestTurns(t *testing.T) {
	const two = "1@a running old, 2@a running old"
	all := func(s *api.ServiceSpec) { s.Update = &api.UpdateConfig{} }
	oneCanary := func(s *api.ServiceSpec) { s.Update = &api.UpdateConfig{Canary: 1} }
	hostPort := func(f *fixture) {
		ports := []*api.PortConfig{{PublishMode: api.PortConfig_HOST, PublishedPort: 80}}
		f.Service.Spec.Endpoint, f.task("t1").Endpoint = &api.EndpointSpec{Ports: ports}, &api.Endpoint{Ports: ports}
	}
	otherMode := func(f *fixture) {
		for _, t := range f.Tasks {
			t.Endpoint = &api.Endpoint{Spec: &api.EndpointSpec{Mode: api.EndpointSpec_DNSRR}}
			t.Networks = []*api.NetworkAttachment{{Addresses: []string{"10.0.0.2/24"}}}
		}
	}
	runStage(t, []stageCase[string]{
		{"one at a time", scene{two, nil, with{inUpdate}}, "t1"},
		{"a slot is busy", scene{"1@a starting, 2@a running old", nil, with{inUpdate}}, ""},
		{"all at once", scene{two, specs{all}, with{inUpdate}}, "t1, t2"},
		{"only the canaries", scene{two, specs{oneCanary}, with{inUpdate}}, "t1"},
		{"a dependency is not met", scene{two, nil, with{inUpdate, lacksDependency}}, ""},
		{"start-first", scene{two, specs{startFirst}, with{inUpdate}}, "t1 starts first"},
		{"a host port at home", scene{two, specs{startFirst, volume}, with{inUpdate, hostPort}}, "t1 HOST_PORT"},
		{"another endpoint mode", scene{two, specs{startFirst}, with{inUpdate, otherMode}}, "t1 ENDPOINT_MODE, t2 ENDPOINT_MODE"},
		{"no room at home", scene{"1@a running old, 1 unplaced home=a", specs{startFirst, volume}, with{inUpdate, balances}}, "t2 HOME"},
		{"no room anywhere", scene{"1@a running old, 1 unplaced", specs{startFirst}, with{inUpdate, balances}}, ""},
	}, func(p *pass) string {
		slots := p.slots.occupied()
		turns := slices.Concat(p.turns().repeatStopFirst(slots), p.turns().next(p.surveyor().survey(slots)))
		return list(turns, func(turn turn) string {
			switch {
			case turn.startsFirst:
				return currentID(turn.slot) + " starts first"
			case turn.stoppedFirst != 0:
				return currentID(turn.slot) + " " + turn.stoppedFirst.String()
			}
			return currentID(turn.slot)
		})
	})
}
