package gossip

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/auth/clusterkeys"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// eventually waits until ok returns true, and fails the test if it does not within a minute.
func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	timeout := time.After(time.Minute)
	for !ok() {
		select {
		case <-time.After(10 * time.Millisecond):
		case <-timeout:
			t.Fatalf("waiting for %s", what)
		}
	}
}

func newMember(t *testing.T, name string, keys [][]byte) *member {
	t.Helper()
	loopback := net.IPv4(127, 0, 0, 1)
	var m *member
	err := errors.New("not tried")
	for try := 0; err != nil && try < 10; try++ { // a port that is free for TCP may be in use for UDP
		m, err = join(address{listen: loopback, reach: loopback}, name, keys, slog.New(slog.DiscardHandler))
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := m.close(); err != nil {
			t.Error(err)
		}
	})
	return m
}

func (m *member) sees(n int) func() bool { return func() bool { return len(m.list.Members()) == n } }

// knowsNetwork reports whether a member has heard that another one is in a network.
func (m *member) knowsNetwork(of *member, id string) func() bool {
	return func() bool {
		m.relay.mu.Lock()
		defer m.relay.mu.Unlock()
		n := m.relay.nodes[of.relay.name]
		return n != nil && n.networks[id].time > 0
	}
}

// Members find each other through any of them, hear who is in which network, and go on while their keys are replaced one after
// another. Who has old keys only is left out.
func TestMembers(t *testing.T) {
	c := &api.Cluster{}
	renew := func() [][]byte {
		t.Helper()
		if err := clusterkeys.RenewEngineKeys(c, time.Now()); err != nil {
			t.Fatal(err)
		}
		return clusterkeys.GossipKeys(c)
	}
	old := renew()
	first := newMember(t, "a", old)
	all := []*member{first, newMember(t, "b", old), newMember(t, "c", old)}
	for _, m := range all[1:] {
		m.meet([]string{first.address()})
	}
	for _, m := range all {
		eventually(t, "three members", m.sees(3))
	}
	for round := range 4 {
		keys := renew()
		for i, m := range all {
			if err := m.use(keys); err != nil {
				t.Fatal(err)
			}
			if has := m.keys.GetKeys(); !slices.EqualFunc(has, keys, bytes.Equal) {
				t.Fatalf("round %d: member %d has other keys, or in another order", round, i)
			}
			id := strings.Repeat("n", 1+3*round+i)
			e := event{node: m.relay.name, network: id, time: uint64(1 + round)}
			m.relay.queue.QueueBroadcast(&broadcast{about: id, message: seal(networkEvent, encodeEvent(e))})
			for _, other := range all {
				if other != m {
					eventually(t, "a message after a change of the keys", other.knowsNetwork(m, id))
				}
			}
		}
	}
	if _, err := newMember(t, "late", old).list.Join([]string{first.address()}); err == nil {
		t.Error("a member with old keys has joined")
	}
	if _, err := newMember(t, "new", clusterkeys.GossipKeys(c)).list.Join([]string{first.address()}); err != nil {
		t.Errorf("a new member: %v", err)
	}
}

func encodeEvent(e event) []byte {
	return addText(addText(addNumber(addNumber(nil, 1, joins), 2, e.time), 3, e.node), 4, e.network)
}

// A manager has the port only while no engine needs it.
func TestPort(t *testing.T) {
	s := storetest.New(t)
	if _, err := s.Update(t.Context(), func(tx *store.Tx) error {
		c := &api.Cluster{ID: "c"}
		if err := clusterkeys.RenewEngineKeys(c, time.Now()); err != nil {
			return err
		}
		_, err := store.Clusters.Create(tx, c)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	engine, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	g, err := New(Config{
		Store: s, ClusterID: "c", NodeID: "m", Listen: engine.Addr().String(), Advertise: "127.0.0.1:2377", Logger: slog.New(slog.NewTextHandler(&log, nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	check := func(when string, has bool, lines int) {
		t.Helper()
		for range 3 {
			g.step(s.Root())
		}
		if got := strings.Count(log.String(), "\n"); (g.member != nil) != has || got != lines {
			t.Errorf("%s, the manager has the port: %v; its log has %d lines, want %d:\n%s", when, g.member != nil, got, lines, log.String())
		}
	}
	check("while an engine runs", false, 1)
	if err := engine.Close(); err != nil {
		t.Fatal(err)
	}
	check("after that", true, 2)
	if err := g.LeavePort("192.0.2.1"); err != nil {
		t.Error(err)
	}
	check("when an engine starts elsewhere", true, 2)
	if err := g.LeavePort("127.0.0.1"); err != nil {
		t.Error(err)
	}
	check("when an engine starts here", false, 3)
	if engine, err = net.Listen("tcp", engine.Addr().String()); err != nil {
		t.Fatalf("an engine that starts cannot have the port: %v", err)
	}
	g.left = time.Time{}
	check("while that one runs", false, 4)
	if err := engine.Close(); err != nil {
		t.Fatal(err)
	}
	change := func(state api.NodeStatus_State, h *api.HandBack) {
		t.Helper()
		if _, err := s.Update(t.Context(), func(tx *store.Tx) error {
			c := store.Clusters.Get(tx, "c").Copy()
			c.HandBack = h
			_, errCluster := store.Clusters.Update(tx, c)
			return errors.Join(errCluster, store.Nodes.Import(tx, &api.Node{ID: "engine", Status: api.NodeStatus{State: state, Addr: "127.0.0.1"}}))
		}); err != nil {
			t.Fatal(err)
		}
	}
	check("when that one has stopped", true, 5)
	change(api.NodeStatus_READY, nil)
	check("while an engine here is ready", false, 6)
	change(api.NodeStatus_DOWN, nil)
	check("while that one is down", true, 7)
	change(api.NodeStatus_DOWN, &api.HandBack{Term: 1, Index: 1})
	check("after a hand-back", false, 8)
	change(api.NodeStatus_DOWN, nil)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- g.Run(ctx) }()
	eventually(t, "the port", func() bool {
		conn, err := net.Dial("tcp", engine.Addr().String())
		if err == nil {
			err = conn.Close()
		}
		return err == nil
	})
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	if g.member != nil {
		t.Error("the manager has stopped, and not left the port")
	}
}

// A member looks for the managers that it does not know, and for a few engines.
func TestMissing(t *testing.T) {
	s := storetest.New(t)
	if _, err := s.Update(t.Context(), func(tx *store.Tx) error {
		for i := range 10 {
			n := &api.Node{Status: api.NodeStatus{State: api.NodeStatus_READY, Addr: fmt.Sprint("10.0.0.", i)}}
			switch i {
			case 0, 1, 2: // managers: this one, another one, and one that is down
				n.ManagerStatus = &api.ManagerStatus{Addr: []string{"127.0.0.1:2377", "10.0.1.1:2377", "10.0.1.2:2377"}[i]}
				if n.Status.Addr = ""; i == 2 {
					n.Status.State = api.NodeStatus_DOWN
				}
			case 3:
				n.Status.State = api.NodeStatus_DOWN
			case 4: // it has not begun a session yet
				n.Status.Addr = ""
			}
			if _, err := store.Nodes.Create(tx, n); err != nil {
				return err
			}
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	c := &api.Cluster{}
	if err := clusterkeys.RenewEngineKeys(c, time.Now()); err != nil {
		t.Fatal(err)
	}
	g := &Gossip{member: newMember(t, "m", clusterkeys.GossipKeys(c)), at: address{port: 7946}}
	seeds, err := g.missing(s.Root())
	engines := slices.DeleteFunc(slices.Clone(seeds), func(seed string) bool { return seed == "10.0.1.1:7946" })
	if err != nil || len(seeds) != 4 || len(engines) != 3 || slices.Contains(seeds, "10.0.0.3:7946") {
		t.Errorf("it looks for %v, %v", seeds, err)
	}
}
