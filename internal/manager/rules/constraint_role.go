package rules

import (
	"net"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/constraint"
	"holdfast/manager/state/store"
)

// ManagerHosts returns the IP addresses of the managers.
func ManagerHosts(tx store.ReadTx) (map[string]bool, error) {
	nodes, err := store.Nodes.FindAll(tx, store.ByRole(api.NodeRole_MANAGER))
	hosts := map[string]bool{}
	for _, n := range nodes {
		if host, _, err := net.SplitHostPort(n.ManagerStatus.GetAddr()); err == nil {
			hosts[host] = true
		}
	}
	return hosts, err
}

// DecideConstraintRole stores an engine's value of node.role once, so that managers which come and go later move no tasks. It changes n.
// The value depends on the engine's address, which is known only after its first session.
func DecideConstraintRole(tx store.ReadTx, n *api.Node) error {
	if n.ConstraintRole != "" || n.Status.Addr == "" || !kinds.IsWorker(n) {
		return nil
	}
	managers, err := ManagerHosts(tx)
	n.ConstraintRole = constraint.RoleAt(n.Status.Addr, managers)
	return err
}
