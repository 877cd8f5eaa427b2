package controllers_test

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/manager/controllers"
	"holdfast/manager/leader"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// A large service is written in shares, up and down, and a small one gets its task in between.
func TestLargeServiceStarvesNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newStore(t)
		services := &controllers.Services{Store: w.store, ClusterID: "c", Clock: time.Now}
		run := func(changed ...string) time.Duration {
			var c leader.Changes
			for _, id := range changed {
				c.Objects = append(c.Objects, state.Change{Kind: holdfast.Kind_KIND_SERVICE, New: store.Services.Get(w.store.Root(), id)})
			}
			again, err := services.Run(t.Context(), c)
			if err != nil {
				t.Fatal(err)
			}
			return again
		}
		large := func() uint64 { return uint64(len(w.tasks("large"))) }
		for _, step := range []struct {
			small string
			large uint64
		}{{"up", 5000}, {"down", 0}} {
			w.service("large", replicas(step.large))
			run("large")
			w.service(step.small, replicas(1))
			again := run(step.small)
			if n := len(w.tasks(step.small)); n != 1 || large() == step.large {
				t.Errorf("%s: the small service has %d tasks when the large one has %d", step.small, n, large())
			}
			for runs := 0; again > 0 && runs < 10; runs++ {
				again = run()
			}
			if large() != step.large || again > 0 {
				t.Errorf("%s: in the end there are %d tasks, and it runs again after %v", step.small, large(), again)
			}
		}
	})
}

// Before cluster format 3, such a secret can only have been stored by an earlier version.
func TestSecretDriverHoldsTheTaskBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a")
		w.update(func(tx *store.Tx) error {
			spec := api.SecretSpec{Annotations: api.Annotations{Name: "key"}, Driver: &api.Driver{Name: "vault"}}
			c := store.Clusters.Get(tx, "c").Copy()
			c.Format = store.FormatSlots
			if _, err := store.Clusters.Update(tx, c); err != nil {
				return err
			}
			_, err := store.Secrets.Create(tx, &api.Secret{ID: "key", Spec: spec})
			return err
		})
		w.service("web", func(s *api.ServiceSpec) { s.Task.GetContainer().Secrets = []*api.SecretReference{{SecretID: "key"}} })
		if why := w.why("web"); why != "secret key has a driver, and secret drivers need cluster format 3; upgrade all managers" {
			t.Errorf("it waits because of %q", why)
		}
	})
}
