package leader_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"holdfast/api"
	"holdfast/internal/orchestration/constraint"
	"holdfast/manager/leader"
	"holdfast/manager/rules"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// The upgrade stores the values of node.role as they are, and managers that come and go afterwards change none.
func TestRoles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := storetest.NewLoop(t, store.Options{})
		write := func(change func(*store.Tx) error) {
			t.Helper()
			if _, err := l.Store.Update(t.Context(), change); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		add := func(n *api.Node) {
			write(func(tx *store.Tx) error {
				_, err := store.Nodes.Create(tx, n)
				return err
			})
		}
		manager := func(id, addr string) *api.Node {
			return &api.Node{ID: id, Role: api.NodeRole_MANAGER, ManagerStatus: &api.ManagerStatus{Addr: addr}}
		}
		check := func(when, want string) {
			t.Helper()
			tx, got := l.Store.Root(), ""
			managers, err := rules.ManagerHosts(tx)
			for _, id := range []string{"beside", "apart"} {
				n := store.Nodes.Get(tx, id)
				got += fmt.Sprintf("%s(%s) ", constraint.WithRole(n, managers).Role, n.ConstraintRole)
			}
			if got != want || err != nil {
				t.Errorf("%s: the roles and the stored roles are %q, %v; want %q", when, got, err, want)
			}
		}
		write(func(tx *store.Tx) error {
			_, err := store.Clusters.Create(tx, &api.Cluster{ID: "c", Format: store.FormatRoles - 1})
			return err
		})
		add(manager("first", "10.0.0.1:2377"))
		add(&api.Node{ID: "beside", Status: api.NodeStatus{Addr: "10.0.0.1"}})
		add(&api.Node{ID: "apart", Status: api.NodeStatus{Addr: "10.0.0.2"}})
		defer start(t, l.Store, leader.Roles{Store: l.Store})()
		synctest.Wait()
		check("in the earlier format", "manager() worker() ")
		write(func(tx *store.Tx) error {
			c := store.Clusters.Get(tx, "c").Copy()
			c.Format = store.FormatRoles
			_, err := store.Clusters.Update(tx, c)
			return err
		})
		check("after the upgrade", "manager(manager) worker(worker) ")
		add(manager("second", "10.0.0.2:2377"))
		write(func(tx *store.Tx) error {
			_, err := store.Nodes.Delete(tx, "first")
			return err
		})
		check("after the manager has moved", "manager(manager) worker(worker) ")
	})
}
