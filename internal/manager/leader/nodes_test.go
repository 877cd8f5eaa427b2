package leader_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/leader"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// group is a fake raft group, as seen by its member 1.
type group struct {
	away    map[uint64]bool
	changed chan struct{}
}

func (g *group) Changed() <-chan struct{} { return g.changed }

func (g *group) Status(context.Context) (raft.Status, error) {
	st := raft.Status{RaftID: 1, Leader: 1, Leading: true}
	for id := uint64(2); id <= 3; id++ {
		st.Followers = append(st.Followers, raft.Progress{RaftID: id, Reachable: !g.away[id]})
	}
	return st, nil
}

func peer(id uint64) holdfast.Peer {
	return holdfast.Peer{RaftID: id, NodeID: fmt.Sprint("n", id), Addr: fmt.Sprint("a", id), Hostname: fmt.Sprint("h", id)}
}

// show describes the nodes in a store: hostname, role, state, and L for the leader.
func show(t *testing.T, s *store.MemoryStore) string {
	t.Helper()
	nodes, err := store.Nodes.FindAll(s.Root(), store.All())
	if err != nil {
		t.Fatal(err)
	}
	var all []string
	for _, n := range nodes {
		text := fmt.Sprint(n.Description.Hostname, " ", n.Role, " ", n.Status.State)
		if n.ManagerStatus != nil && n.ManagerStatus.Leader {
			text += " L"
		}
		all = append(all, text)
	}
	return strings.Join(all, ", ")
}

// Node objects follow the membership and the reachability of members. Nothing is written without need.
func TestNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := storetest.NewLoop(t, store.Options{})
		for id := range uint64(3) {
			l.ChangePeer(t, state.AddVoter, peer(id+1))
		}
		g := &group{away: map[uint64]bool{}, changed: make(chan struct{})}
		defer start(t, l.Store, leader.Nodes{Raft: g, Store: l.Store})()
		revision := uint64(0)
		const all = "h1 MANAGER READY L, h2 MANAGER READY, h3 MANAGER READY"
		for _, c := range []struct {
			name, want string
			writes     uint64
			do         func()
		}{
			{"the term begins", all, 1, func() {}},
			{"a signal without a change", all, 0, func() { g.changed <- struct{}{} }},
			{"a member is lost", "h1 MANAGER READY L, h2 MANAGER READY, h3 MANAGER DOWN", 1, func() {
				g.away[3] = true
				g.changed <- struct{}{}
			}},
			{"it is removed", "h1 MANAGER READY L, h2 MANAGER READY, h3 WORKER DOWN", 1, func() {
				l.ChangePeer(t, state.RemovePeer, peer(3))
				g.changed <- struct{}{}
			}},
			{"somebody removes a member's node", "h1 MANAGER READY L, h2 MANAGER READY, h3 WORKER DOWN", 2, func() {
				if _, err := l.Store.Update(t.Context(), func(tx *store.Tx) error {
					_, err := store.Nodes.Delete(tx, "n2")
					return err
				}); err != nil {
					t.Error(err)
				}
			}},
		} {
			revision += c.writes
			c.do()
			synctest.Wait()
			if got := show(t, l.Store); got != c.want {
				t.Errorf("%s: %s, want %s", c.name, got, c.want)
			}
			if got := l.Store.Root().Revision(); got != revision {
				t.Errorf("%s: revision %d, want %d", c.name, got, revision)
			}
		}
	})
}

// A leader that was replaced without noticing changes nothing. The tasks of the new leader, run twice at the same time,
// do everything once.
func TestTwoLeaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		former, next := storetest.NewLeader(t, "a", store.Options{}).Auto(true), storetest.NewScript(t, "b", store.Options{}).Auto(true)
		for id := range uint64(3) {
			former.Feed(state.Committed{Index: id + 2, Term: 1, Change: state.AddVoter, Peer: peer(id + 1)})
		}
		next.Feed(former.Log()...)
		next.Elect(2)
		former.Auto(false) // raft accepts none of its proposals
		former.Read = func(context.Context) error { return errkind.New(errkind.NoLeader, "replaced") }
		g := &group{away: map[uint64]bool{2: true}}
		stops := []func(){
			start(t, former.Store, leader.Nodes{Raft: g, Store: former.Store}),
			start(t, next.Store, leader.Nodes{Raft: &group{}, Store: next.Store}),
			start(t, next.Store, leader.Nodes{Raft: &group{}, Store: next.Store}),
		}
		synctest.Wait()
		former.Feed(next.Log()...)
		synctest.Wait()
		for _, stop := range stops {
			stop()
		}
		const want = "h1 MANAGER READY L, h2 MANAGER READY, h3 MANAGER READY"
		for _, s := range []*storetest.Script{former, next} {
			if got, revision := show(t, s.Store), s.Store.Root().Revision(); got != want || revision != 1 {
				t.Errorf("at revision %d: %s, want %s", revision, got, want)
			}
		}
	})
}

// A new incarnation keeps no node of an earlier manager, and refuses their certificates. Engines stay.
func TestNodesAfterARestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := storetest.New(t)
		_, err := old.Update(t.Context(), func(tx *store.Tx) error {
			var errs []error
			collect := func(_ any, err error) { errs = append(errs, err) }
			spec := api.ClusterSpec{Annotations: api.Annotations{Name: kinds.ClusterName}}
			collect(store.Clusters.Create(tx, &api.Cluster{ID: "c", Spec: spec, Refounding: &api.Refounding{}}))
			for _, id := range []string{"lost", "with-task"} {
				n := leader.NewMember(id, id)
				n.ManagerStatus, n.Status.State = &api.ManagerStatus{}, api.NodeStatus_READY
				collect(store.Nodes.Create(tx, n))
			}
			for id, message := range map[string]string{"engine": "", "removed-before": kinds.Dismissed} {
				status := api.NodeStatus{State: api.NodeStatus_DOWN, Message: message}
				collect(store.Nodes.Create(tx, &api.Node{ID: id, Description: &api.NodeDescription{Hostname: id}, Status: status}))
			}
			collect(store.Tasks.Create(tx, &api.Task{NodeID: "with-task"}))
			return errors.Join(errs...)
		})
		if err != nil {
			t.Fatal(err)
		}
		next := storetest.NewLeader(t, "next", store.Options{}).Auto(true)
		next.Restore(storetest.Save(t, old.RefoundCounted(peer(1))))
		next.Elect(100)
		defer start(t, next.Store, leader.Nodes{Raft: &group{}, Store: next.Store})()
		synctest.Wait()
		if got, want := show(t, next.Store), "engine WORKER DOWN, h1 MANAGER READY L, with-task WORKER DOWN"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		if store.ClusterOf(next.Store.Root()).BlacklistedCertificates["lost"] == nil {
			t.Error("the certificate of the lost manager is still accepted")
		}
	})
}
