package stackapi_test

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/manager/state/store"
)

func withCanary(s *api.ServiceSpec) {
	s.Mode = &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 3}}
	s.Update = &api.UpdateConfig{Parallelism: 1, Canary: 1}
}

func TestReleaseWithCanaries(t *testing.T) {
	for name, c := range map[string]struct {
		then func(w *swarm)
		want string
	}{
		"promoted": {
			then: func(w *swarm) {
				w.update(func(tx *store.Tx) error {
					s := store.Services.Get(tx, w.service("shop_web").ID).Copy()
					s.UpdateStatus.State, s.UpdateStatus.Canary = api.UpdateStatus_UPDATING, &api.CanaryStatus{Promoted: true}
					_, err := store.Services.Update(tx, s)
					return err
				})
			},
			want: "1 superseded, 2 deployed",
		},
		"deployed again": {
			then: func(w *swarm) { w.deploy(shop(set{"web": "good:2"}, withCanary)) },
			want: "1 superseded, 2 pending",
		},
		"rolled back": {
			then: func(w *swarm) { must(w.Rollback(w.t.Context(), &holdfast.RollbackRequest{Name: "shop"})) },
			want: "1 superseded, 2 superseded, 3 deployed of 1",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newSwarm(t, true, true)
				defer w.lead()()
				w.deploy(shop(set{"web": "good:1"}, withCanary))
				time.Sleep(time.Minute)
				w.deploy(shop(set{"web": "good:2"}, withCanary))
				time.Sleep(15 * time.Minute) // longer than a release may otherwise take without progress
				if status, _ := w.outcome(); status != "pending" || !progress.AwaitsPromotion(w.service("shop_web").UpdateStatus) {
					t.Fatalf("the release is %s, and the update is %v", status, w.service("shop_web").UpdateStatus)
				}
				c.then(w)
				time.Sleep(2 * time.Minute)
				if got := w.history("shop"); got != c.want {
					t.Errorf("got  %s\nwant %s", got, c.want)
				}
			})
		})
	}
}
