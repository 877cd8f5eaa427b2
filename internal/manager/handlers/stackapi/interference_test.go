package stackapi_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

// interference is what somebody does to the service shop_web while its release is pending.
type interference struct {
	act        func(w *swarm)
	overwrites bool // the service no longer runs what the release has deployed
}

func interferences() map[string]interference {
	edit := func(change func(c *api.ContainerSpec)) func(*swarm) {
		return func(w *swarm) { w.editWeb(func(s *api.ServiceSpec) { change(s.Task.GetContainer()) }) }
	}
	scale := func(w *swarm, n uint64) { w.editWeb(func(s *api.ServiceSpec) { s.GetReplicated().Replicas = n }) }
	return map[string]interference{
		"another image":    {edit(func(c *api.ContainerSpec) { c.Image = "good:3" }), true},
		"another command":  {edit(func(c *api.ContainerSpec) { c.Args = []string{"other"} }), true},
		"another value":    {edit(func(c *api.ContainerSpec) { c.Env = []string{"A=2"} }), true},
		"another variable": {edit(func(c *api.ContainerSpec) { c.Env = append(c.Env, "B=1") }), false},
		"a restart":        {func(w *swarm) { w.editWeb(func(s *api.ServiceSpec) { s.Task.ForceUpdate++ }) }, false},
		"more replicas":    {func(w *swarm) { scale(w, 3) }, false},
		"a backup":         {func(w *swarm) { scale(w, 0); time.Sleep(5 * time.Minute); scale(w, 1) }, false},
	}
}

func (w *swarm) editWeb(change func(*api.ServiceSpec)) {
	w.t.Helper()
	w.update(func(tx *store.Tx) error {
		s := store.Services.Get(tx, w.service("shop_web").ID)
		spec := s.Spec.Copy()
		change(spec)
		_, err := rules.UpdateService(tx, s.ID, &s.Meta.Version, spec)
		return err
	})
}

// interfere deploys a release after a good one, lets somebody act after a delay, and returns the release once it has an outcome.
func interfere(t *testing.T, images set, atomic bool, delay time.Duration, act func(*swarm)) (r *holdfast.Release, web *api.Service) {
	t.Helper()
	w := newSwarm(t, true, true)
	defer w.lead()()
	w.deploy(shop(set{"web": "good", "db": "good"}))
	time.Sleep(time.Minute)
	request := shop(images, func(s *api.ServiceSpec) { s.Task.GetContainer().Env = []string{"A=1"} })
	request.Atomic = atomic
	w.deploy(request)
	time.Sleep(delay)
	act(w)
	for began := time.Now(); r == nil || r.Status == "pending" && time.Since(began) < time.Hour; {
		time.Sleep(10 * time.Second)
		r = must(w.History(t.Context(), &holdfast.StackHistoryRequest{Name: "shop"})).Releases[1]
	}
	return r, w.service("shop_web")
}

// A release succeeds only if its own program has stayed up, whatever somebody does meanwhile. And if it has, nobody makes the release fail.
func TestOutcomeIsThatOfTheRelease(t *testing.T) {
	for name, c := range interferences() {
		for _, image := range []string{"bad", "pulls", "good:2"} {
			for _, delay := range []time.Duration{100 * time.Millisecond, 3 * time.Second, time.Minute} {
				t.Run(fmt.Sprint(name, " ", delay, " after ", image), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						r, _ := interfere(t, set{"web": image, "db": "late"}, false, delay, c.act)
						hasStayedUp := image == "good:2" && (!c.overwrites || delay == time.Minute)
						if (r.Status == "deployed") != hasStayedUp || r.Status == "pending" {
							t.Errorf("%s: %s", r.Status, r.Failure)
						}
					})
				})
			}
		}
	}
}

// No automatic rollback takes back a repair that works.
func TestRepairIsNotRolledBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, web := interfere(t, set{"web": "pulls", "db": "good"}, true, time.Minute, interferences()["another image"].act)
		if image := web.Spec.Task.GetContainer().Image; r.Status != "failed" || image != "good:3" {
			t.Errorf("%s: %s; the image is %s", r.Status, r.Failure, image)
		}
	})
}

// A service that stays stopped is like one that was deployed without replicas.
func TestLastingStopEndsTheRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stop := func(w *swarm) { w.editWeb(func(s *api.ServiceSpec) { s.GetReplicated().Replicas = 0 }) }
		if r, _ := interfere(t, set{"web": "good:2", "db": "good"}, true, time.Second, stop); r.Status != "deployed" {
			t.Errorf("%s: %s", r.Status, r.Failure)
		}
	})
}
