package specwarn

import (
	"strings"
	"testing"

	"holdfast/api"
)

func TestWithoutNodes(t *testing.T) {
	var nodes []*api.Node
	for _, id := range []string{"drained", "free", "paused", "down"} {
		description := &api.NodeDescription{Hostname: id, Platform: &api.Platform{Architecture: "x86_64"}}
		nodes = append(nodes, &api.Node{ID: id, Description: description, Status: api.NodeStatus{State: api.NodeStatus_READY}})
	}
	nodes[2].Spec.Availability = api.NodeSpec_PAUSE
	nodes[3].Status.State = api.NodeStatus_DOWN

	for name, tt := range map[string]struct {
		placement api.Placement
		port      api.PortConfig
		want      string
	}{
		"a free node":             {},
		"a pinned service":        {placement: api.Placement{Constraints: []string{"node.hostname!=free"}}, want: "meets the constraints"},
		"another platform":        {placement: api.Placement{Platforms: []*api.Platform{{Architecture: "arm64"}}}, want: "a platform of"},
		"a limit that is too low": {placement: api.Placement{MaxReplicas: 1}, want: "only 1 of its 2"},
		"a limit that suffices":   {placement: api.Placement{MaxReplicas: 2}},
		"a fixed port of a host":  {port: api.PortConfig{PublishMode: api.PortConfig_HOST, PublishedPort: 80}, want: "only 1 of its 2"},
		"any port of a host":      {port: api.PortConfig{PublishMode: api.PortConfig_HOST}},
	} {
		spec := &api.ServiceSpec{
			Task: api.TaskSpec{Placement: &tt.placement}, Endpoint: &api.EndpointSpec{Ports: []*api.PortConfig{&tt.port}},
			Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 2}},
		}
		if got := WithoutNodes(spec, nodes, []string{"drained"}); (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
		if got := WithoutNodes(spec, nodes, []string{"drained", "free"}); got != "no other node is ready and active" {
			t.Errorf("%s, without the free node: got %q", name, got)
		}
	}
}
