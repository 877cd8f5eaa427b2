package rules_test

import (
	"errors"
	"fmt"
	"testing"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

// setCluster changes the cluster object without any rule.
func (w *world) setCluster(id string, change func(*api.Cluster)) {
	w.t.Helper()
	c := store.Clusters.Get(w.Root(), id).Copy()
	change(c)
	w.must(func(tx *store.Tx) error { _, err := store.Clusters.Update(tx, c); return err })
}

func TestTaskLimit(t *testing.T) {
	w := newWorld(t)
	c := w.cluster()
	w.setCluster(c.ID, func(c *api.Cluster) { c.Spec.Controllers, c.Spec.Orchestration.MaxTasks = false, 10 })
	id := w.service(serviceSpec("web")).ID
	scale := func(n uint64) func(*store.Tx) error {
		return func(tx *store.Tx) error {
			s := store.Services.Get(tx, id).Copy()
			s.Spec.GetReplicated().Replicas = n
			_, err := rules.UpdateService(tx, id, &s.Meta.Version, &s.Spec)
			return err
		}
	}
	create := func(tx *store.Tx) error { _, err := rules.CreateService(tx, serviceSpec("other")); return err }
	w.must(scale(50)) // other controllers run it
	w.setCluster(c.ID, func(c *api.Cluster) { c.Spec.Controllers = true })
	want(t, w.try(scale(51)), errkind.Limit, "")
	want(t, w.try(create), errkind.Limit, "")
	w.must(scale(40))
	w.must(scale(7))
	want(t, w.try(func(tx *store.Tx) error {
		_, err := rules.RollbackService(tx, id, &store.Services.Get(tx, id).Meta.Version)
		return err
	}), errkind.Limit, "")
	want(t, w.try(func(tx *store.Tx) error { return errors.Join(scale(9)(tx), create(tx)) }), errkind.Limit, "")
	w.must(create)
	w.must(scale(8))
}

// An unsupported setting is refused when it is made. A cluster that has it already can still be changed.
func TestNewClusterSettings(t *testing.T) {
	for name, c := range map[string]struct {
		set        func(*api.ClusterSpec)
		isAccepted bool
	}{
		"task limit":        {func(s *api.ClusterSpec) { s.Orchestration.MaxTasks = 5 }, true},
		"unlimited history": {func(s *api.ClusterSpec) { s.Orchestration.TaskHistoryRetentionLimit = -1 }, true},
		"external CA":       {func(s *api.ClusterSpec) { s.CAConfig.ExternalCAs = []*api.ExternalCA{{URL: "https://ca.example"}} }, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			id := w.cluster().ID
			update := func(tx *store.Tx) error {
				now := store.Clusters.Get(tx, id).Copy()
				c.set(&now.Spec)
				now.Spec.History.Revisions++
				_, err := rules.UpdateCluster(tx, id, &now.Meta.Version, &now.Spec, nil)
				return err
			}
			if err := w.try(update); (err == nil) != c.isAccepted {
				t.Errorf("got %v", err)
			}
			w.setCluster(id, func(o *api.Cluster) { c.set(&o.Spec) })
			w.must(update)
		})
	}
}

// BenchmarkAdmission creates services with and without the task limit. Its time must not grow with their number.
func BenchmarkAdmission(b *testing.B) {
	for _, on := range []bool{false, true} {
		b.Run(fmt.Sprint("controllers=", on), func(b *testing.B) {
			w := newWorld(b)
			w.setCluster(w.cluster().ID, func(c *api.Cluster) { c.Spec.Controllers, c.Spec.Orchestration.MaxTasks = on, 1e9 })
			for i := 0; b.Loop(); i++ {
				w.service(serviceSpec(fmt.Sprint("web", i)))
			}
		})
	}
}
