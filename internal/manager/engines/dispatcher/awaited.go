package dispatcher

import (
	"cmp"
	"slices"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/clusterstate"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// A takeover moves the managers to another port, which a firewall may block. The nodes behind it are healthy, and starting their tasks
// elsewhere would make second copies. So a node is awaited until it has reached a manager once.

// fallbackWeight makes a worker try a manager engine only if the managers fail.
const fallbackWeight = 1

// askToConnect sends the managers' addresses to an awaited worker that has connected to a manager engine. No session begins: the worker
// would forget the engines, and would be lost with that session if it cannot reach the managers.
func (s *Server) askToConnect(tx store.ReadTx, lastID string, stream api.Dispatcher_SessionServer) error {
	peers, err := s.managers(tx)
	if err != nil {
		return err
	}
	nodes, err := store.Nodes.FindAll(tx, store.ByRole(api.NodeRole_MANAGER))
	if err != nil {
		return err
	}
	for _, n := range nodes {
		if kinds.IsManagerEngine(n) && n.ManagerEngine.Addr != "" {
			peers = append(peers, &api.WeightedPeer{Peer: &api.Peer{NodeID: n.ID, Addr: n.ManagerEngine.Addr}, Weight: fallbackWeight})
		}
	}
	return cmp.Or[error](stream.Send(&api.SessionMessage{SessionID: lastID, Managers: peers}),
		errkind.New(errkind.NoLeader, "the swarm was taken over: connect to its manager at %s", peers[0].Peer.Addr))
}

// hold records that an awaited node is silent. It changes n.
func hold(tx *store.Tx, n *api.Node) {
	var addrs []string
	for _, p := range tx.Peers() {
		addrs = append(addrs, p.Addr)
	}
	slices.Sort(addrs)
	setState(tx, n, api.NodeStatus_UNKNOWN, clusterstate.Awaited([]string{store.Nodes.Name(n)}, addrs))
}
