package node

import (
	"fmt"
	"slices"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
)

func TestByMachine(t *testing.T) {
	manager := func(raftID uint64, hostname, addr string) *api.Node {
		return &api.Node{
			ID: fmt.Sprint("m", raftID), Role: api.NodeRole_MANAGER, Description: &api.NodeDescription{Hostname: hostname},
			ManagerStatus: &api.ManagerStatus{RaftID: raftID, Addr: addr + ":2377"},
		}
	}
	engine := func(id, hostname, addr string, state api.NodeStatus_State) *api.Node {
		return &api.Node{ID: id, Description: &api.NodeDescription{Hostname: hostname}, Status: api.NodeStatus{State: state, Addr: addr}}
	}
	const ready, down = api.NodeStatus_READY, api.NodeStatus_DOWN
	promoted := engine("e", "b", "10.0.0.2", ready)
	promoted.Role, promoted.ManagerEngine = api.NodeRole_MANAGER, &api.ManagerEngine{RaftID: 9}
	members := []*holdfast.Member{{RaftID: 1, Role: "voter"}, {RaftID: 2, Role: "voter"}, {RaftID: 3, Role: "learner"}}
	for name, c := range map[string]struct {
		nodes []*api.Node
		want  []string
	}{
		"same hostname": {[]*api.Node{manager(1, "a", "10.0.0.1"), engine("e", "a", "10.1.0.1", ready)}, []string{"e true"}},
		"same address":  {[]*api.Node{engine("e", "b", "10.0.0.1", ready), manager(1, "a", "10.0.0.1")}, []string{"e true"}},
		"two machines":  {[]*api.Node{manager(1, "a", "10.0.0.1"), promoted}, []string{"m1 true", "e false"}},
		"a learner":     {[]*api.Node{manager(3, "b", "10.0.0.2"), promoted}, []string{"e false"}},
		"an engine that has joined again": {
			[]*api.Node{engine("old", "a", "10.0.0.1", down), engine("new", "a", "10.0.0.1", ready), manager(1, "a", "10.0.0.1")},
			[]string{"old false", "new true"},
		},
		"two managers on one machine": {
			[]*api.Node{manager(1, "a", "127.0.0.1"), manager(2, "a", "127.0.0.1"), engine("e", "a", "127.0.0.1", ready)},
			[]string{"m2 true", "e true"},
		},
	} {
		var got []string
		for _, n := range byMachine(c.nodes, c.nodes) {
			got = append(got, fmt.Sprint(n.ID, " ", votes(n, members)))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}

		// A filter removes rows, and never changes one.
		for i := range c.nodes {
			rows := byMachine(c.nodes[i:i+1], c.nodes)
			if len(rows) != 1 || !slices.Contains(c.want, fmt.Sprint(rows[0].ID, " ", votes(rows[0], members))) {
				t.Errorf("%s: node %d alone is shown as %v", name, i, rows)
			}
		}
	}
}
