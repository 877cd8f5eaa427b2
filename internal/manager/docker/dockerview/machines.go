package dockerview

import (
	"cmp"
	"slices"

	"holdfast/api"
	"holdfast/internal/model/kinds"
)

// This file shows Docker's clients one node for each machine. A managerd and the manager engine beside it are two nodes to Holdfast,
// and one to tools that expect the manager to run tasks.

// Machines knows which managers are shown as the engine on their machine.
type Machines struct {
	engines  []*api.Node
	engineOf map[string]*api.Node // by the ID of a managerd
	leads    string               // ID of the engine on the leader's machine
	lost     map[string]bool      // IDs of the engines beside a managerd that is unreachable
}

// MachinesOf returns the view for the nodes with the role of a manager.
func MachinesOf(managers []*api.Node) Machines {
	v := Machines{engines: slices.DeleteFunc(slices.Clone(managers), func(n *api.Node) bool { return !kinds.IsManagerEngine(n) })}
	// An engine that has left and joined again has an older node that is down.
	slices.SortFunc(v.engines, func(a, b *api.Node) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(b.Meta.CreatedVersion.GetIndex(), a.Meta.CreatedVersion.GetIndex()))
	})
	v.engineOf, v.lost = map[string]*api.Node{}, map[string]bool{}
	for _, n := range managers {
		if e := v.beside(n.Description.GetHostname(), n.ManagerStatus.GetAddr()); e != nil && n.ManagerStatus != nil {
			v.engineOf[n.ID] = e
			if n.ManagerStatus.Leader {
				v.leads = e.ID
			}
			if n.ManagerStatus.Reachability == api.RaftMemberStatus_UNREACHABLE {
				v.lost[e.ID] = true
			}
		}
	}
	return v
}

func rank(n *api.Node) int {
	if n.Status.State == api.NodeStatus_READY {
		return 0
	}
	return 1
}

// beside returns the manager engine on a machine, or nil. One that has not joined yet has no status to show in the manager's place.
func (v Machines) beside(hostname, addr string) *api.Node {
	for _, e := range v.engines {
		if e.ManagerEngine.RaftID != 0 && kinds.SameMachine(e, hostname, addr) {
			return e
		}
	}
	return nil
}

// ID returns the ID of the node that is shown for a node.
func (v Machines) ID(id string) string { return cmp.Or(v.engineOf[id].GetID(), id) }

// Hides reports whether a node is left out of lists, since another one stands for its machine.
func (v Machines) Hides(n *api.Node) bool {
	return v.engineOf[n.ID] != nil || kinds.IsFormerManager(n) && v.beside(n.Description.GetHostname(), "") != nil
}

// Show returns the node of a machine, with the status of a manager if it is a manager engine.
func (v Machines) Show(n *api.Node) *api.Node {
	n = cmp.Or(v.engineOf[n.ID], n)
	if !kinds.IsManagerEngine(n) || n.ManagerEngine.RaftID == 0 {
		return n
	}
	shown := *n
	shown.ManagerStatus = &api.ManagerStatus{
		RaftID: n.ManagerEngine.RaftID, Addr: n.ManagerEngine.Addr, Leader: n.ID == v.leads, Reachability: api.RaftMemberStatus_UNREACHABLE,
	}
	// The engine's session takes the same way as its calls. The vote is the managerd's, and monitors count votes by this status.
	if n.Status.State == api.NodeStatus_READY && !v.lost[n.ID] {
		shown.ManagerStatus.Reachability = api.RaftMemberStatus_REACHABLE
	}
	return &shown
}
