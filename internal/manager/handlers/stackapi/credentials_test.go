package stackapi_test

import (
	"testing"
	"testing/synctest"

	"holdfast/api"
	"holdfast/api/holdfast"
)

// A service that a rollback brings back can pull its image, whatever the release in between had made of it.
func TestRollbackRestoresCredentials(t *testing.T) {
	withLogin := func(s *api.ServiceSpec) {
		c := s.Task.GetContainer()
		c.PullOptions = &api.ContainerSpec_PullOptions{RegistryAuth: "login for " + c.Image}
	}
	for name, c := range map[string]struct {
		next set
		want string
	}{
		"another tag":      {set{"web": "a.test/web:2"}, "login for a.test/web:2"}, // the newer login
		"another registry": {set{"web": "b.test/web:2"}, "login for a.test/web:1"},
		"another name":     {set{"app": "a.test/web:2"}, "login for a.test/web:1"},
	} {
		for _, to := range []uint64{0, 1} {
			t.Run(name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w := newSwarm(t, false, false)
					w.deploy(shop(set{"web": "a.test/web:1"}, withLogin))
					w.deploy(shop(c.next, withLogin))
					must(w.Rollback(t.Context(), &holdfast.RollbackRequest{Name: "shop", Number: to}))
					if got := w.service("shop_web").Spec.Task.GetContainer().GetPullOptions().GetRegistryAuth(); got != c.want {
						t.Errorf("--to %d: %q, want %q", to, got, c.want)
					}
				})
			})
		}
	}
}
