package swarmdir

import (
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"path/filepath"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/auth/certificates"
	"holdfast/internal/model/id"
)

// defaultPort is where the managers of a swarm listen.
const defaultPort = 2377

// WriteOptions say how the new manager takes part in the swarm.
type WriteOptions struct {
	// Addr is the IP address of the new manager's machine, at which other nodes reach it. It may have a port, which is 2377 otherwise. Workers
	// only find the new manager by themselves if it has the address of one they know.
	Addr string
}

// manager is the manager that gets a directory.
type manager struct {
	api.RaftMember
	bundle ca.Bundle
}

// Write writes a directory from which a Docker Engine starts as the only manager of a swarm with the objects of s. The directory must not exist
// or be empty: it is the directory swarm in the data root of an engine that does not run. Write does not change s.
//
// The new manager is a new node, and the nodes that were managers become workers. Those that are gone are down half a minute after the engine
// has started, and what they ran is started elsewhere. One that comes back and reaches the new manager is a worker from then on. But most of the
// former managers must not run anymore, since they would go on with the swarm, too.
func Write(dir string, s *api.StoreSnapshot, o WriteOptions) error {
	at, err := address(o.Addr)
	if err != nil {
		return err
	}
	addr, everywhere := at.String(), netip.IPv4Unspecified()
	if at.Addr().Is6() {
		everywhere = netip.IPv6Unspecified()
	}
	if err := checkEmpty(dir); err != nil {
		return err
	}
	m := &manager{RaftMember: api.RaftMember{RaftID: rand.Uint64()>>1 | 1, NodeID: id.New(), Addr: addr}}
	store, err := m.join(s)
	if err != nil {
		return err
	}
	files, err := m.files(store)
	if err != nil {
		return err
	}
	if files["state.json"], err = json.Marshal([]peer{{m.NodeID, addr}}); err != nil {
		return err
	}
	engine := engineState{LocalAddr: at.Addr().String(), ListenAddr: netip.AddrPortFrom(everywhere, at.Port()).String(), AdvertiseAddr: addr}
	if files["docker-state.json"], err = json.Marshal(engine); err != nil {
		return err
	}
	return install(dir, files)
}

// Check fails where Write would fail because of the objects. It writes nothing.
func Check(s *api.StoreSnapshot) error {
	m := &manager{RaftMember: api.RaftMember{RaftID: 1, NodeID: id.New(), Addr: "127.0.0.1:2377"}}
	store, err := m.join(s)
	if err == nil {
		_, err = m.files(store)
	}
	return err
}

// peer is a manager in state.json.
type peer struct {
	NodeID string `json:"node_id"`
	Addr   string `json:"addr"`
}

// engineState is docker-state.json. The engine takes the other settings from the cluster object.
type engineState struct{ LocalAddr, ListenAddr, AdvertiseAddr string }

// address returns an IP address with a port.
func address(s string) (netip.AddrPort, error) {
	at, err := netip.ParseAddrPort(s)
	if ip, ipErr := netip.ParseAddr(s); ipErr == nil {
		at, err = netip.AddrPortFrom(ip, defaultPort), nil
	}
	if err != nil || at.Addr().IsUnspecified() || at.Port() == 0 {
		return at, errkind.Field("addr", "%q is not the IP address of a machine", s)
	}
	return at, nil
}

// join makes the certificate of the manager, and returns the objects of the swarm with the manager in it.
func (m *manager) join(s *api.StoreSnapshot) (*api.StoreSnapshot, error) {
	if len(s.Clusters) != 1 {
		return nil, errkind.New(errkind.Invalid, "the swarm's state contains %d cluster objects, expected 1", len(s.Clusters))
	}
	c := s.Clusters[0]
	if len(c.RootCA.CAKey) == 0 {
		return nil, errkind.New(errkind.Refused, "the key of the swarm's CA is missing, so a new manager cannot get a certificate").On("cluster", c.ID).
			WithHint("a swarm with an external CA cannot be exported")
	}
	key, request, err := ca.NewRequest()
	if err != nil {
		return nil, err
	}
	owner := ca.Identity{Name: m.NodeID, Role: ca.Manager, Cluster: c.ID}
	chain, err := certificates.SignNode(c, request, owner, time.Now())
	if err != nil {
		return nil, fmt.Errorf("certificate of the new manager: %w", err)
	}
	m.bundle = ca.Bundle{Chain: chain, Key: key, Roots: c.RootCA.CACert}
	changed := *s
	changed.Nodes = nil
	for _, n := range s.Nodes {
		if n.Role == api.NodeRole_MANAGER || n.Spec.DesiredRole == api.NodeRole_MANAGER {
			former := *n
			former.Role, former.Spec.DesiredRole, former.ManagerStatus = api.NodeRole_WORKER, api.NodeRole_WORKER, nil
			n = &former
		}
		changed.Nodes = append(changed.Nodes, n)
	}
	changed.Nodes = append(changed.Nodes, &api.Node{
		ID: m.NodeID, Role: api.NodeRole_MANAGER, VXLANUDPPort: c.VXLANUDPPort, Certificate: certificates.Issued(owner, request, chain),
		Spec: api.NodeSpec{DesiredRole: api.NodeRole_MANAGER, Membership: api.NodeSpec_ACCEPTED},
	})
	return &changed, nil
}

// files returns what the manager has on disk, by path.
func (m *manager) files(s *api.StoreSnapshot) (map[string][]byte, error) {
	index, term := uint64(1), uint64(1)
	for o := range Objects(s) { // each change gets the index of its entry as the object's version
		index = max(index, o.GetMeta().Version.Index+1)
	}
	voters := &raftpb.ConfState{Voters: []uint64{m.RaftID}}
	content := api.Snapshot{Membership: api.ClusterSnapshot{Members: []*api.RaftMember{&m.RaftMember}}, Store: *s}
	data, err := content.Marshal()
	if err != nil {
		return nil, err
	}
	dataKey := newKey()
	if data, err = seal(data, dataKey); err != nil {
		return nil, err
	}
	snapshot, err := proto.Marshal(&raftpb.Snapshot{Data: data, Metadata: &raftpb.SnapshotMetadata{ConfState: voters, Index: &index, Term: &term}})
	if err != nil {
		return nil, err
	}
	log, err := m.log(index, term, voters)
	if err != nil {
		return nil, err
	}
	sealed, err := seal(dataKey[:], nil)
	if err != nil {
		return nil, err
	}
	key, _ := pem.Decode(m.bundle.Key)
	// The engine encrypts the key and the data key by itself if autolock is on.
	key.Headers = map[string]string{headerUnlockKey: "0", headerDataKey: base64.StdEncoding.EncodeToString(sealed)}
	return map[string][]byte{
		keyFile:                          pem.EncodeToMemory(key),
		"certificates/swarm-node.crt":    m.bundle.Chain,
		"certificates/swarm-root-ca.crt": m.bundle.Roots,
		filepath.Join(snapshots, fmt.Sprintf(snapshotName, term, index)): format(snapshot, uint64(checksum(0, snapshot))),
		filepath.Join(logs, fmt.Sprintf(logName, 0, 0)):                  log,
	}, nil
}

// log returns a log that begins with a snapshot.
func (m *manager) log(index, term uint64, voters *raftpb.ConfState) ([]byte, error) {
	self, err := m.Marshal()
	if err != nil {
		return nil, err
	}
	state, err := proto.Marshal(&raftpb.HardState{Term: &term, Vote: new(uint64), Commit: &index})
	if err != nil {
		return nil, err
	}
	conf, err := proto.Marshal(voters)
	if err != nil {
		return nil, err
	}
	var l logWriter
	l.add(recordChecksum, nil)
	l.add(recordMetadata, self)
	l.add(recordSnapshot, format(nil, 0, 0))
	l.add(recordHardState, state)
	l.add(recordSnapshot, format(conf, index, term))
	return l.data, nil
}
