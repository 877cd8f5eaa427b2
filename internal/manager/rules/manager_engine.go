package rules

import (
	"cmp"
	"net"
	"strconv"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/host/hostaddr"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// defaultEnginePort is where a manager engine listens unless it has joined with --listen-addr.
const defaultEnginePort = "2377"

// checkRole refuses a change of a node's role that cannot work.
func checkRole(tx *store.Tx, old *api.Node, spec *api.NodeSpec) error {
	var e *errkind.Error
	switch name := nodeName(old); {
	case spec.DesiredRole == old.Spec.DesiredRole, kinds.IsManagerEngine(old):
		return nil
	case Follows(tx) != "":
		e = errkind.New(errkind.Refused, "cannot be changed while this cluster follows a Docker swarm").
			WithHint("run docker node promote or docker node demote on a manager of the swarm")
	case !kinds.IsWorker(old):
		e = errkind.New(errkind.Refused, "cannot be changed: this node is not a Docker Engine").
			WithHint("to remove a manager: ctl member rm %s; to add one: ctl cluster token manager", name)
	default:
		e = checkListenPort(tx, old, spec)
		if e == nil {
			return nil
		}
	}
	e.Field = "spec.desired_role"
	return e
}

// checkListenPort refuses to promote an engine that may listen on the port of a manager on its machine. It would lose its session for good.
func checkListenPort(tx *store.Tx, n *api.Node, spec *api.NodeSpec) *errkind.Error {
	_, port, _ := net.SplitHostPort(n.ManagerEngine.GetAddr()) // from an earlier time as a manager
	if spec.ListenPort != 0 {
		port = strconv.FormatUint(uint64(spec.ListenPort), 10)
	}
	for _, p := range tx.Peers() {
		if _, taken, _ := net.SplitHostPort(p.Addr); taken == cmp.Or(port, defaultEnginePort) && kinds.SameMachine(n, p.Hostname, p.Addr) {
			return errkind.New(errkind.Refused,
				"cannot be set to manager: the engine would need port %s, which managerd uses on the same machine", taken).
				WithHint("if the engine joined with a different --listen-addr, specify its port: ctl node promote --listen-port PORT %s. "+
					"Otherwise, restart managerd on that machine with --listen-remote-api :4242; this does not restart any container",
					nodeName(n))
		}
	}
	return nil
}

// withRole gives an engine the role that its spec asks for. n must be a copy.
func withRole(old, n *api.Node) *api.Node {
	if n.Spec.DesiredRole != old.Spec.DesiredRole {
		n.Role, n.ManagerEngine = n.Spec.DesiredRole, cmp.Or(old.ManagerEngine, &api.ManagerEngine{})
	}
	return n
}

// KeepCertificate gives a node its new certificate. It changes n.
func KeepCertificate(n *api.Node, issued api.Certificate) error {
	n.Certificate = issued
	if !kinds.IsManagerEngine(n) {
		return nil
	}
	described, err := ca.Describe(issued.Certificate)
	if err == nil && described.Valid.Until.After(store.Time(n.ManagerEngine.CertifiedUntil)) {
		n.ManagerEngine.CertifiedUntil = store.Timestamp(described.Valid.Until)
	}
	return err
}

// JoinEngine records where a manager engine listens, and returns its node. One that was demoted may ask, too: a refusal would stop it
// before it has renewed its certificate. raftID is used if it has none yet.
func JoinEngine(tx *store.Tx, nodeID, addr string, raftID uint64) (*api.Node, error) {
	n := store.Nodes.Get(tx, nodeID).Copy()
	if n.GetManagerEngine() == nil {
		return nil, errkind.New(errkind.NotAllowed, "is not a manager engine").On(store.Nodes.Noun(), nodeID)
	}
	n.ManagerEngine.RaftID, n.ManagerEngine.Addr = cmp.Or(n.ManagerEngine.RaftID, raftID), addr
	return store.Nodes.Update(tx, n)
}

// MoveEngine gives a manager engine another address, which is HOST or HOST:PORT. Without a port, the engine keeps the one that it has.
func MoveEngine(tx *store.Tx, nodeID, addr string) (*api.Node, error) {
	old, err := get(tx, store.Nodes, nodeID)
	if err != nil {
		return nil, err
	}
	if !kinds.IsManagerEngine(old) || old.ManagerEngine.RaftID == 0 {
		return nil, errkind.New(errkind.Refused, "is not a manager engine, so it has no address to change").
			On(store.Nodes.Noun(), nodeName(old)).
			WithHint("the managers never connect to a worker. To change the address of a manager, use: ctl member update --addr")
	}
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		host, port = addr, hostaddr.Port(old.ManagerEngine.Addr)
	}
	if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 || !isHost(host) {
		return nil, errkind.Field("manager_engine_addr", "%q is not HOST or HOST:PORT", addr).On(store.Nodes.Noun(), nodeName(old))
	}
	n := old.Copy()
	n.ManagerEngine.Addr = net.JoinHostPort(host, port)
	return store.Nodes.Update(tx, n)
}

// isHost reports whether text is an IP address that can be dialed, or has the form of a DNS name.
func isHost(text string) bool {
	const longestName, nameCharacters = 253, "abcdefghijklmnopqrstuvwxyz0123456789-._"
	if ip := net.ParseIP(text); ip != nil {
		return !ip.IsUnspecified()
	}
	isMistypedIP := strings.Trim(text, "0123456789.") == ""
	return !isMistypedIP && len(text) <= longestName && strings.Trim(strings.ToLower(text), nameCharacters) == ""
}
