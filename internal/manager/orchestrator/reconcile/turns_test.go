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

func (balancer) SuccessorFits(*api.Service, *api.Task, time.Time) bool { return true }

func (balancer) OnlyOldSpecFits(*api.Service, *api.Task, time.Time) bool { return false }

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
	neverRan := func(f *fixture) { f.task("t2").RunningAt = nil }
	asksForRolledOut := func(f *fixture) { f.Service.RolledOut.Task = &f.Service.Spec.Task }
	joinsNetwork := func(f *fixture) { f.Service.Spec.Task.Networks = []*api.NetworkAttachmentConfig{{Target: "n"}} }
	hasPlugin := func(f *fixture) {
		f.nodes["a"].Description.Engine = &api.EngineDescription{Plugins: []*api.PluginDescription{{Type: "Volume", Name: "nas"}}}
	}
	mounts := func(kind api.Mount_Type, driver string) func(*api.ServiceSpec) {
		options := &api.Mount_VolumeOptions{DriverConfig: &api.Driver{Name: driver}}
		return func(s *api.ServiceSpec) {
			s.Task.GetContainer().Mounts = []*api.Mount{{Type: kind, Source: "data", VolumeOptions: options}}
		}
	}
	runStage(t, []stageCase[string]{
		{"one at a time", scene{two, nil, with{inUpdate}}, "t1 prepares first"},
		{"rejected, and drained", scene{"1@a running old, 1@b rejected stopped", nil, with{inUpdate, aIsDrained, neverRan}}, ""},
		{"a rollback", scene{two, nil, with{inRollback}}, "t1"},
		{"the last spec that worked", scene{two, nil, with{inUpdate, asksForRolledOut}}, "t1"},
		{"another network", scene{two, nil, with{inUpdate, joinsNetwork}}, "t1"},
		{"a cluster volume", scene{two, specs{mounts(api.Mount_CLUSTER, "")}, with{inUpdate}}, "t1"},
		{"a plugin's volume", scene{two, specs{mounts(api.Mount_VOLUME, "nas")}, with{inUpdate}}, "t1"},
		{"a volume that may be a plugin's", scene{two, specs{volume}, with{inUpdate, hasPlugin}}, "t1"},
		{"a local volume", scene{two, specs{mounts(api.Mount_VOLUME, "local")}, with{inUpdate, hasPlugin}}, "t1 prepares first"},
		{"a slot is busy", scene{"1@a starting, 2@a running old", nil, with{inUpdate}}, ""},
		{"all at once", scene{two, specs{all}, with{inUpdate}}, "t1 prepares first, t2 prepares first"},
		{"only the canaries", scene{two, specs{oneCanary}, with{inUpdate}}, "t1 prepares first"},
		{"a dependency is not met", scene{two, nil, with{inUpdate, lacksDependency}}, ""},
		{"start-first", scene{two, specs{startFirst}, with{inUpdate}}, "t1 starts first"},
		{"a host port at home", scene{two, specs{startFirst, volume}, with{inUpdate, hostPort}}, "t1 prepares first HOST_PORT"},
		{"another endpoint mode", scene{two, specs{startFirst}, with{inUpdate, otherMode}}, "t1 ENDPOINT_MODE, t2 ENDPOINT_MODE"},
		{
			"no room at home",
			scene{"1@a running old, 1 unplaced home=a", specs{startFirst, volume}, with{inUpdate}},
			"t2 prepares first HOME",
		},
		{"no room anywhere", scene{"1@a running old, 1 unplaced", specs{startFirst}, with{inUpdate}}, ""},
	}, func(p *pass) string {
		slots := p.slots.occupied()
		turns := slices.Concat(p.turns().repeatStopFirst(slots), p.turns().next(p.surveyor().survey(slots)))
		return list(turns, func(turn turn) string {
			text := currentID(turn.slot) + map[order]string{startsFirst: " starts first", preparesFirst: " prepares first"}[turn.order]
			if turn.stoppedFirst != 0 {
				text += " " + turn.stoppedFirst.String()
			}
			return text
		})
	})
}
