package stackapi_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

func rollBack(s *api.ServiceSpec) {
	s.Update = &api.UpdateConfig{Parallelism: 1, FailureAction: api.UpdateConfig_ROLLBACK}
}

func deadline(d time.Duration) func(*api.ServiceSpec) {
	return func(s *api.ServiceSpec) {
		s.Update = &api.UpdateConfig{Parallelism: 1, ProgressDeadline: types.DurationProto(d)}
	}
}

func job(s *api.ServiceSpec) {
	s.Mode = &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{TotalCompletions: 1, MaxConcurrent: 1}}
	s.Task.Restart = &api.RestartPolicy{Condition: api.RestartPolicy_NONE}
}

// outcome is what History says about the newest release.
func (w *swarm) outcome() (status, failure string) {
	w.t.Helper()
	r, err := w.History(w.t.Context(), &holdfast.StackHistoryRequest{Name: "shop"})
	if err != nil {
		w.t.Fatal(err)
	}
	newest := r.Releases[len(r.Releases)-1]
	return newest.Status, newest.Failure
}

// TestOutcome deploys releases one after another, and checks when the outcome of the last one is known, and why it has failed.
func TestOutcome(t *testing.T) {
	for name, c := range map[string]struct {
		deploy  []*holdfast.DeployRequest
		none    bool // the managers do not run services
		alone   bool // there is no engine
		takes   time.Duration
		varies  time.Duration // by how much more than usual that may differ
		status  string
		failure string
	}{
		"services that run": {
			deploy: []*holdfast.DeployRequest{shop(set{"web": "good:1", "db": "good:1"})},
			takes:  6 * time.Second, status: "deployed",
		},
		"no services": {deploy: []*holdfast.DeployRequest{shop(nil)}, takes: time.Second, status: "deployed"},
		"no replicas": {
			deploy: []*holdfast.DeployRequest{shop(set{"web": "bad"}, func(s *api.ServiceSpec) { s.GetReplicated().Replicas = 0 })},
			takes:  time.Second, status: "deployed",
		},
		"a new service that keeps failing": {
			deploy: []*holdfast.DeployRequest{shop(set{"web": "missing", "db": "good"})},
			takes:  17 * time.Second, status: "failed", failure: "service shop_web: its tasks keep exiting: no such image",
		},
		"a new service that waits for another one": { // that comes up after 5 minutes
			deploy: []*holdfast.DeployRequest{shop(set{"web": "needs", "db": "late"})},
			takes:  5*time.Minute + 8*time.Second, status: "deployed",
			varies: 3 * time.Second, // the first one may have begun its restart delay just before
		},
		"an image that takes too long": {
			deploy: []*holdfast.DeployRequest{shop(set{"web": "pulls"})},
			takes:  10 * time.Minute, status: "failed",
			failure: "service shop_web: 0 out of 1 tasks are running, with no progress for 10m0s; shop_web.1 is preparing: assigned to n",
		},
		"a deadline of its own": {
			deploy: []*holdfast.DeployRequest{shop(set{"web": "late"}, deadline(time.Minute))},
			takes:  time.Minute, status: "failed", failure: "with no progress for 1m0s",
		},
		"an update that is paused": {
			deploy: []*holdfast.DeployRequest{shop(set{"web": "good"}), shop(set{"web": "bad"})},
			takes:  2 * time.Second, status: "failed", failure: "service shop_web: its update was paused: exit code 1",
		},
		"an update that gets nowhere": {
			deploy: []*holdfast.DeployRequest{shop(set{"web": "good"}), shop(set{"web": "pulls"})}, takes: 10 * time.Minute, status: "failed",
			failure: "service shop_web: no progress for 10m0s: a task is ",
		},
		"another try after a pause": { // it is restarted at once
			deploy: []*holdfast.DeployRequest{shop(set{"web": "good"}), shop(set{"web": "bad"}), shop(set{"web": "bad"})},
			takes:  2 * time.Second, status: "failed", failure: "service shop_web: its update was paused: exit code 1",
		},
		"an update that is rolled back": {
			deploy: []*holdfast.DeployRequest{shop(set{"web": "good"}, rollBack), shop(set{"web": "bad"}, rollBack)},
			takes:  2 * time.Second, status: "failed", failure: "service shop_web: it was rolled back: exit code 1",
		},
		"another try after a rollback": {
			deploy: []*holdfast.DeployRequest{
				shop(set{"web": "good"}, rollBack), shop(set{"web": "bad"}, rollBack), shop(set{"web": "good"}, rollBack),
			},
			takes: 5 * time.Second, status: "deployed",
		},
		"a job that takes hours": {
			deploy: []*holdfast.DeployRequest{shop(set{"web": "done"}, job)}, takes: 3*time.Hour + time.Second, status: "deployed",
		},
		"a job that fails": {
			deploy: []*holdfast.DeployRequest{shop(set{"web": "breaks"}, job)}, takes: 3*time.Hour + 5*time.Second, status: "failed",
			failure: "service shop_web: a task is stuck in the state failed: exit code 2",
		},
		"a scheduled job": {
			deploy: []*holdfast.DeployRequest{shop(set{"web": "bad"}, job, func(s *api.ServiceSpec) { s.Schedule = &api.Schedule{Cron: "@yearly"} })},
			takes:  time.Second, status: "deployed",
		},
		"no engine":      {deploy: []*holdfast.DeployRequest{shop(set{"web": "good"})}, alone: true, takes: 24 * time.Hour, status: "pending"},
		"no controllers": {deploy: []*holdfast.DeployRequest{shop(set{"web": "good"})}, none: true, takes: time.Second, status: "deployed"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newSwarm(t, !c.none, !c.alone)
				defer w.lead()()
				for i, r := range c.deploy {
					if i > 0 {
						time.Sleep(time.Minute)
					}
					w.deploy(r)
				}
				began, status, failure := time.Now(), "", ""
				for status == "" || status == "pending" && time.Since(began) < 24*time.Hour {
					time.Sleep(time.Second)
					synctest.Wait()
					status, failure = w.outcome()
				}
				if took := time.Since(began); (took - c.takes).Abs() > 2*time.Second+c.varies { // engines look only now and then
					t.Errorf("it took %v, want %v", took, c.takes)
				}
				if status != c.status || !strings.Contains(failure, c.failure) || (failure == "") != (c.failure == "") {
					t.Errorf("%s: %s", status, failure)
				}
			})
		})
	}
}

// What happens to the services after a release has succeeded is no longer its matter.
func TestOutcomeStays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSwarm(t, true, true)
		defer w.lead()()
		w.deploy(shop(set{"web": "good"}, rollBack))
		time.Sleep(time.Minute)
		w.update(func(tx *store.Tx) error {
			s := w.service("shop_web")
			spec := s.Spec.Copy()
			spec.Task.GetContainer().Image = "bad"
			_, err := rules.UpdateService(tx, s.ID, &s.Meta.Version, spec)
			return err
		})
		time.Sleep(time.Hour)
		if status, failure := w.outcome(); status != "deployed" {
			t.Errorf("%s: %s", status, failure)
		}
	})
}

// Somebody who pauses an update to look at it does not make the release fail.
func TestOutcomeOfPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSwarm(t, true, true)
		defer w.lead()()
		w.deploy(shop(set{"web": "good"}))
		time.Sleep(time.Minute)
		w.deploy(shop(set{"web": "good:2"}))
		status := func(u *api.UpdateStatus) {
			w.update(func(tx *store.Tx) error {
				s := store.Services.Get(tx, w.service("shop_web").ID).Copy() // the controllers may have changed it just now
				s.UpdateStatus = u
				_, err := store.Services.Update(tx, s)
				return err
			})
		}
		status(&api.UpdateStatus{State: api.UpdateStatus_PAUSED, PausedByUser: true})
		time.Sleep(time.Hour)
		if got, failure := w.outcome(); got != "pending" {
			t.Errorf("while it is paused: %s: %s", got, failure)
		}
		status(&api.UpdateStatus{State: api.UpdateStatus_UPDATING})
		time.Sleep(time.Minute)
		if got, failure := w.outcome(); got != "deployed" {
			t.Errorf("after it was resumed: %s: %s", got, failure)
		}
	})
}

// A failed atomic release is replaced by the last one that has succeeded, whoever leads then, and once.
func TestAtomic(t *testing.T) {
	atomic := func(r *holdfast.DeployRequest) *holdfast.DeployRequest { r.Atomic = true; return r }
	good, bad := set{"web": "good:1", "db": "good:1"}, set{"web": "bad", "db": "good:2"}
	for name, c := range map[string]struct {
		play func(w *swarm)
		want string
		web  string // its image in the end
	}{
		"the second release fails": {
			play: func(w *swarm) {
				w.deploy(shop(good))
				time.Sleep(time.Minute)
				w.deploy(atomic(shop(bad)))
			},
			want: "1 superseded, 2 failed, 3 deployed of 1", web: "good:1",
		},
		"only the last release before is kept": {
			play: func(w *swarm) {
				for range 2 {
					r := shop(good)
					r.Services[0].Task.ForceUpdate = 7
					w.deploy(r)
					time.Sleep(time.Minute)
				}
				for range 3 {
					r := shop(bad)
					r.MaxHistory = 1
					w.deploy(r)
					time.Sleep(time.Minute)
				}
				r := atomic(shop(bad))
				r.MaxHistory = 1
				w.deploy(r)
			},
			want: "1 superseded, 5 failed, 6 deployed of 1", web: "good:1",
		},
		"the first release fails": {
			play: func(w *swarm) { w.deploy(atomic(shop(bad))) },
			want: "1 failed", web: "bad",
		},
		"the release before has failed, too": {
			play: func(w *swarm) {
				w.deploy(shop(good))
				time.Sleep(time.Minute)
				w.deploy(shop(bad))
				time.Sleep(time.Minute)
				w.deploy(atomic(shop(set{"web": "missing", "db": "good:3"})))
			},
			want: "1 superseded, 2 failed, 3 failed, 4 deployed of 1", web: "good:1",
		},
		"the way back fails": {
			play: func(w *swarm) {
				w.deploy(shop(set{"web": "gone"}))
				time.Sleep(time.Minute)
				w.deploy(atomic(shop(bad)))
			},
			want: "1 superseded, 2 failed, 3 failed of 1", web: "gone",
		},
		"another deployment comes first": {
			play: func(w *swarm) {
				w.deploy(shop(good))
				time.Sleep(time.Minute)
				w.deploy(atomic(shop(bad)))
				w.deploy(atomic(shop(set{"web": "good:2"})))
			},
			want: "1 superseded, 2 superseded, 3 deployed", web: "good:2",
		},
		"both of two deployments fail": {
			play: func(w *swarm) {
				w.deploy(shop(good))
				time.Sleep(time.Minute)
				w.deploy(atomic(shop(bad)))
				w.deploy(atomic(shop(set{"web": "missing"})))
			},
			want: "1 superseded, 2 superseded, 3 failed, 4 deployed of 1", web: "good:1",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newSwarm(t, true, true)
				defer w.lead()()
				c.play(w)
				time.Sleep(4 * time.Minute)
				synctest.Wait()
				if got := w.history("shop"); got != c.want {
					t.Errorf("got  %s\nwant %s", got, c.want)
				}
				if got := w.service("shop_web").Spec.Task.GetContainer().Image; got != c.web {
					t.Errorf("the service has the image %s, want %s", got, c.web)
				}
			})
		})
	}
}

// The release to go back to gets its secret back, also if only one release is to be kept.
func TestAtomicSecret(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSwarm(t, true, true)
		defer w.lead()()
		for i, c := range []struct{ image, data string }{{"good", "one"}, {"bad", "two"}, {"missing", "three"}} {
			r := shop(set{"web": c.image}, func(s *api.ServiceSpec) {
				s.Task.GetContainer().Secrets = []*api.SecretReference{{
					SecretName: "shop_key", Target: &api.SecretReference_File{File: &api.FileTarget{Name: "key"}},
				}}
			})
			r.Secrets = []api.SecretSpec{{Annotations: api.Annotations{Name: "shop_key"}, Data: []byte(c.data)}}
			r.MaxHistory, r.Atomic = 1, i == 2
			w.deploy(r)
			time.Sleep(time.Minute)
		}
		if got, want := w.history("shop"), "1 superseded, 3 failed, 4 deployed of 1"; got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
		used := w.service("shop_web").Spec.Task.GetContainer().Secrets[0]
		if key := w.secret("shop_key"); string(key.Spec.Data) != "one" || key.ID != used.SecretID {
			t.Errorf("the secret has the data %q, and the ID %s; the service uses %v", key.Spec.Data, key.ID, used)
		}
	})
}

// The leader is lost after each of its writes. The next one continues, and does nothing twice.
func TestAtomicNextLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSwarm(t, true, true)
		stop := w.lead()
		w.deploy(shop(set{"web": "good"}))
		time.Sleep(time.Minute)
		r := shop(set{"web": "bad"})
		r.Atomic = true
		w.deploy(r)
		for before := w.store.Root().Revision(); time.Since(store.Time(w.service("shop_web").Meta.UpdatedAt)) < time.Minute; {
			time.Sleep(50 * time.Millisecond)
			if now := w.store.Root().Revision(); now != before {
				stop()
				before, stop = now, w.lead()
			}
		}
		stop()
		if got, want := w.history("shop"), "1 superseded, 2 failed, 3 deployed of 1"; got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	})
}

// If the release to go back to cannot be deployed anymore, the failed one says so, and stays.
func TestAtomicNoWayBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSwarm(t, true, true)
		defer w.lead()()
		w.data("other")
		r := shop(set{"web": "good"})
		r.ExternalConfigs = []string{"other"}
		r.Services[0].Task.GetContainer().Configs = []*api.ConfigReference{{
			ConfigName: "other", Target: &api.ConfigReference_File{File: &api.FileTarget{Name: "other"}},
		}}
		w.deploy(r)
		time.Sleep(time.Minute)
		r = shop(set{"web": "bad"})
		r.Atomic = true
		w.deploy(r)
		w.update(func(tx *store.Tx) error {
			_, err := store.Configs.Delete(tx, w.config("other").ID)
			return err
		})
		time.Sleep(time.Minute)
		const want = `the stack cannot be rolled back to release 1: service shop_web`
		if status, failure := w.outcome(); status != "failed" || !strings.Contains(failure, want) {
			t.Errorf("%s: %s", status, failure)
		}
		if got, want := w.history("shop"), "1 superseded, 2 failed"; got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	})
}

// Where nobody finds out whether a release fails, it cannot be atomic.
func TestAtomicWithoutControllers(t *testing.T) {
	f := newFixture(t)
	r := app("a")
	r.Atomic = true
	_, err := f.Deploy(t.Context(), r)
	wantError(t, err, errkind.Refused, "", "the cluster's controllers are disabled")
}
