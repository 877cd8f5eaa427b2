package specwarn

import (
	"strings"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

func TestService(t *testing.T) {
	global := &api.ServiceSpec_Global{Global: &api.GlobalService{}}
	replicated := &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{}}
	never, startFirst := &api.NodeLoss{Wait: true}, &api.UpdateConfig{Order: api.UpdateConfig_START_FIRST}
	running := func(c *api.ContainerSpec) api.TaskSpec {
		return api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: c}}
	}
	for want, spec := range map[string]*api.ServiceSpec{
		"replace-after=never overrides": {NodeLoss: never, Rollback: startFirst},
		"replace-after has no":          {Mode: global, NodeLoss: &api.NodeLoss{Delay: &types.Duration{}}},
		"rebalance has no":              {Mode: global, Rebalance: true},
		"sticky has no":                 {Mode: global, Sticky: true},
		"sticky overrides":              {Mode: replicated, Sticky: true, Rebalance: true},
		"container label":               {Task: running(&api.ContainerSpec{Labels: map[string]string{"holdfast.sticky": "true"}})},
		"the rollback config": {
			Mode:     &api.ServiceSpec_GlobalJob{GlobalJob: &api.GlobalJob{}},
			Rollback: &api.UpdateConfig{},
		},
		"the failure action rollback has no effect": {Rollback: &api.UpdateConfig{FailureAction: api.UpdateConfig_ROLLBACK}},
		"the max failure ratio":                     {Rollback: &api.UpdateConfig{MaxFailureRatio: 30}},
		"an empty placement":                        {Task: api.TaskSpec{Placement: &api.Placement{Preferences: []*api.PlacementPreference{{}}}}},
		"a network is listed":                       {Networks: []*api.NetworkAttachmentConfig{{Target: "a"}, {Target: "a"}}},
		"no task will start: generic resources": {Task: api.TaskSpec{Resources: &api.ResourceRequirements{Reservations: &api.Resources{
			Generic: []*api.GenericResource{{Resource: &api.GenericResource_NamedResourceSpec{NamedResourceSpec: &api.NamedGenericResource{}}}},
		}}}},
		"resource_references": {Task: api.TaskSpec{ResourceReferences: []*api.ResourceReference{{}}}},
	} {
		if got := Service(nil, spec); len(got) != 1 || !strings.HasPrefix(got[0], want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if got := Service(nil, &api.ServiceSpec{Mode: replicated, Sticky: true, NodeLoss: never}); got != nil {
		t.Errorf("a sound spec gets %q", got)
	}
}
