package specwarn

import (
	"strings"
	"testing"

	"holdfast/api"
)

func TestSocket(t *testing.T) {
	engine := func(hostname, ip string) *api.Node {
		return &api.Node{Description: &api.NodeDescription{Hostname: hostname}, Status: api.NodeStatus{Addr: ip, State: api.NodeStatus_READY}}
	}
	promoted := engine("promoted", "10.0.0.2")
	promoted.Role, promoted.ManagerEngine = api.NodeRole_MANAGER, &api.ManagerEngine{}
	nodes := func(yield func(*api.Node, error) bool) {
		managerd := &api.Node{Role: api.NodeRole_MANAGER, ManagerStatus: &api.ManagerStatus{Addr: "10.0.0.1:2377"}}
		for _, n := range []*api.Node{engine("beside", "10.0.0.1"), promoted, engine("far", "10.0.0.3"), managerd} {
			if !yield(n, nil) {
				return
			}
		}
	}
	for _, c := range []struct {
		source, constraints string
		warns               bool
	}{
		{"/var/run/docker.sock", "node.role==manager", true},
		{"/run/docker.sock", "node.role!=worker", true},
		{"/var/run/docker.sock", "node.role==manager node.hostname==promoted", false},
		{"/var/run/docker.sock", "node.role==worker", false},
		{"/var/run/docker.sock", "", false},
		{"/run/holdfast/docker.sock", "node.role==manager", false},
	} {
		got := Socket(&api.ServiceSpec{Task: api.TaskSpec{
			Placement: &api.Placement{Constraints: strings.Fields(c.constraints)},
			Runtime:   &api.TaskSpec_Container{Container: &api.ContainerSpec{Mounts: []*api.Mount{{Source: c.source}}}},
		}}, nodes)
		if len(got) > 0 != c.warns || c.warns && !strings.HasSuffix(got[0],
			"(beside); to make a worker a manager engine, run: ctl node promote beside") {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
