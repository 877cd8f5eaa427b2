package stackapi_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/id"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

func (f *fixture) networkIDs() (ids map[string]string) {
	ids = map[string]string{}
	for _, n := range must(store.Networks.FindAll(f.store.Root(), store.All())) {
		ids[n.Spec.Annotations.Name] = n.ID
	}
	return ids
}

func TestNetworksOfOneDeploymentHaveTheirOwnLoadBalancers(t *testing.T) {
	ordered := id.NewSequence(storetest.Start).New
	f := newFixtureOver(t, storetest.NewLeader(t, "m", store.Options{NewID: ordered}).Auto(true).Store)
	r := &holdfast.DeployRequest{Name: "a"}
	for i := range 12 {
		r.Networks = append(r.Networks, api.NetworkSpec{Annotations: api.Annotations{Name: fmt.Sprint("a_", i)}})
	}
	f.deploy(r)
	names := map[string]bool{}
	for _, id := range f.networkIDs() {
		names[kinds.LoadBalancerName(&api.Network{ID: id})] = true
	}
	if len(names) != len(r.Networks) {
		t.Errorf("the load balancers are %v", names)
	}
}

// inNetwork returns a request with one start-first service in one network.
func inNetwork(network, image string, action api.UpdateConfig_FailureAction) *holdfast.DeployRequest {
	r := shop(set{"web": image}, func(s *api.ServiceSpec) {
		s.Task.Networks = []*api.NetworkAttachmentConfig{{Target: network}}
		s.Update = &api.UpdateConfig{Parallelism: 1, Order: api.UpdateConfig_START_FIRST, FailureAction: action}
	})
	r.Networks[0].Annotations.Name = network
	return r
}

func TestDroppedNetworkStaysForTheWayBack(t *testing.T) {
	for name, c := range map[string]struct {
		image  string
		action api.UpdateConfig_FailureAction
		atomic bool
		want   string // the networks in the end
	}{
		"the release succeeds":   {"good:2", api.UpdateConfig_PAUSE, false, "new"},
		"it is atomic":           {"bad:1", api.UpdateConfig_PAUSE, true, "old"},
		"the service rolls back": {"bad:1", api.UpdateConfig_ROLLBACK, false, "old new"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newSwarm(t, true, true)
				defer w.lead()()
				w.deploy(inNetwork("old", "good:1", c.action))
				time.Sleep(time.Minute)
				before, r := w.networkIDs()["old"], inNetwork("new", c.image, c.action)
				r.Atomic = c.atomic
				if got := format(w.deploy(r).Changes); !strings.Contains(got, "removed network old") {
					t.Errorf("the deployment says: %s", got)
				}
				if got := format(w.deploy(r).Changes); strings.Contains(got, "network old") {
					t.Errorf("the same deployment again says: %s", got)
				}
				time.Sleep(time.Minute)
				now := w.networkIDs()
				if len(now) != len(strings.Fields(c.want)) || strings.Contains(c.want, "old") != (now["old"] == before) {
					t.Errorf("the networks are %v, want %s; old was %s", now, c.want, before)
				}
				if state := w.service("shop_web").UpdateStatus; state != nil && state.CompletedAt == nil {
					t.Errorf("the update is %v", state)
				}
			})
		})
	}
}

func TestChangedNetwork(t *testing.T) {
	pool := func(c api.IPAMConfig) func(*api.NetworkSpec) {
		return func(s *api.NetworkSpec) { s.IPAM = &api.IPAMOptions{Configs: []*api.IPAMConfig{&c}} }
	}
	reserve := func(address string) func(*api.NetworkSpec) {
		return pool(api.IPAMConfig{Subnet: "10.0.0.0/24", Reserved: map[string]string{"host": address}})
	}
	for name, c := range map[string]struct {
		change  func(*api.NetworkSpec)
		refused string
	}{
		"a label":                {func(s *api.NetworkSpec) { s.Annotations.Labels = map[string]string{"team": "a"} }, ""},
		"the default driver":     {func(s *api.NetworkSpec) { s.DriverConfig = &api.Driver{Name: "overlay"} }, ""},
		"the subnet that it has": {pool(api.IPAMConfig{Subnet: "10.0.0.0/24", Gateway: "10.0.0.1"}), ""},
		"an auxiliary address":   {reserve("10.0.0.9"), ""},
		"an address in use":      {reserve("10.0.0.2"), "already used by service"},
		"a reserved label": {
			func(s *api.NetworkSpec) { s.Annotations.Labels = map[string]string{"com.docker.swarm.predefined": ""} }, "is reserved",
		},
		"another subnet":  {pool(api.IPAMConfig{Subnet: "10.9.0.0/24"}), "name: net_2"},
		"another gateway": {pool(api.IPAMConfig{Subnet: "10.0.0.0/24", Gateway: "10.0.0.254"}), "name: net_2"},
		"attachable":      {func(s *api.NetworkSpec) { s.Attachable = true }, "attachable is false, wanted true"},
		"encrypted": {
			func(s *api.NetworkSpec) {
				s.DriverConfig = &api.Driver{Name: "overlay", Options: map[string]string{"encrypted": ""}}
			}, "ctl stack rm --keep-history shop",
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, r := newSwarm(t, true, false), inNetwork("net", "good:1", 0)
			w.deploy(r)
			before := w.networkIDs()["net"]
			c.change(&r.Networks[0])
			reply, err := w.Deploy(t.Context(), r)
			if c.refused != "" {
				if e, _ := errors.AsType[*errkind.Error](err); e == nil || !strings.Contains(e.Error()+e.Hint, c.refused) {
					t.Fatalf("got %v, want %q", err, c.refused)
				}
				return
			}
			if err != nil || !strings.Contains(format(reply.Changes), "updated network net") || w.networkIDs()["net"] != before {
				t.Fatalf("got %v, %v", reply, err)
			}
		})
	}
}
