package dockerview

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/api"
)

func TestMachines(t *testing.T) {
	node := func(id, hostname string) *api.Node {
		return &api.Node{ID: id, Role: api.NodeRole_MANAGER, Description: &api.NodeDescription{Hostname: hostname}}
	}
	managerd := func(id, hostname, ip string, leads bool) *api.Node {
		n := node(id, hostname)
		n.ManagerStatus = &api.ManagerStatus{Addr: ip + ":2377", Leader: leads, Reachability: api.RaftMemberStatus_REACHABLE}
		return n
	}
	engine := func(id, hostname, ip string, raftID uint64, state api.NodeStatus_State) *api.Node {
		n := node(id, hostname)
		n.ManagerEngine, n.Status = &api.ManagerEngine{RaftID: raftID}, api.NodeStatus{Addr: ip, State: state}
		return n
	}
	const ready, down = api.NodeStatus_READY, api.NodeStatus_DOWN
	leader := managerd("m", "a", "10.0.0.1", true)
	dead := managerd("d", "b", "10.0.0.2", false)
	dead.ManagerStatus.Reachability = api.RaftMemberStatus_UNREACHABLE
	for name, c := range map[string]struct {
		others []*api.Node
		want   string // the nodes that are listed, the first of which stands for the leader
	}{
		"no engine":         {nil, "m:leader"},
		"same hostname":     {[]*api.Node{engine("e", "a", "10.0.0.9", 1, ready)}, "e:leader"},
		"same address":      {[]*api.Node{engine("e", "b", "10.0.0.1", 1, ready)}, "e:leader"},
		"another machine":   {[]*api.Node{engine("e", "b", "10.0.0.2", 1, ready)}, "m:leader e:REACHABLE"},
		"not joined yet":    {[]*api.Node{engine("e", "a", "10.0.0.1", 0, ready)}, "m:leader e:"},
		"joined again":      {[]*api.Node{engine("new", "a", "", 1, ready), engine("old", "a", "", 2, down)}, "new:leader old:UNREACHABLE"},
		"a dead managerd":   {[]*api.Node{dead, engine("e", "b", "", 1, ready)}, "m:leader e:UNREACHABLE"},
		"two on one engine": {[]*api.Node{engine("e", "a", "", 1, ready), managerd("o", "a", "10.0.0.1", false)}, "e:leader"},
	} {
		all := append([]*api.Node{leader}, c.others...)
		view := MachinesOf(all)
		var listed []string
		for _, n := range all {
			switch s := view.Show(n).ManagerStatus; {
			case view.Hides(n):
			case s == nil:
				listed = append(listed, n.ID+":")
			case s.Leader:
				listed = append(listed, n.ID+":leader")
			default:
				listed = append(listed, fmt.Sprint(n.ID, ":", s.Reachability))
			}
		}
		if got := strings.Join(listed, " "); got != c.want || !strings.HasPrefix(got, view.ID("m")+":") || view.Show(leader).ID != view.ID("m") {
			t.Errorf("%s: got %q with %s for the leader, want %q", name, got, view.ID("m"), c.want)
		}
	}
}
