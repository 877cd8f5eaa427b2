package caapi

import (
	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/cli/manual"
	"holdfast/internal/host/hostaddr"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// checkLoopback refuses a node on another machine while the cluster has loopback addresses. The node would receive those addresses, and
// would look for the managers on its own machine. from is the IP address of the node. The advice is in the message, because an engine
// shows no hint.
func checkLoopback(tx *store.Tx, from string) error {
	refuse := func(kind, name, addr string) error {
		if from == "" || hostaddr.IsOwn(from) { // it lists the interfaces, which most joins need not wait for
			return nil
		}
		return errkind.New(errkind.Refused, "another machine cannot join, because %s %s has the loopback address %s; "+
			"give it another address, as described under %s",
			kind, name, addr, manual.Section("Change the address of a machine", "operate/machines.md"))
	}
	for _, p := range tx.Peers() {
		if hostaddr.IsLoopback(hostaddr.Host(p.Addr)) {
			return refuse("manager", p.Hostname, p.Addr)
		}
	}
	managers, err := store.Nodes.FindAll(tx, store.ByRole(api.NodeRole_MANAGER))
	for _, n := range managers {
		isInUse := kinds.IsManagerEngine(n) && n.Status.State == api.NodeStatus_READY
		if isInUse && hostaddr.IsLoopback(hostaddr.Host(n.ManagerEngine.Addr)) {
			return refuse("manager engine", store.Nodes.Name(n), n.ManagerEngine.Addr)
		}
	}
	return err
}
