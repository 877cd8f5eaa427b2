package rules_test

import (
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/wire"
	"holdfast/manager/state/store"
)

// withPresentFormat gives the world a cluster in the newest format, whose managers run services.
func (w *world) withPresentFormat() *world {
	w.must(func(tx *store.Tx) error {
		_, err := store.Clusters.Create(tx, &api.Cluster{Format: store.Format, Spec: api.ClusterSpec{Controllers: true}})
		return err
	})
	return w
}

func rolloutSettings(s *api.ServiceSpec) {
	s.Update = &api.UpdateConfig{Parallelism: 1, Canary: 2, PromoteAfter: types.DurationProto(time.Hour)}
	s.RestartMaxDelay = types.DurationProto(time.Minute)
}

// withoutRolloutSettings drops the settings that a caller without a header may not know.
func withoutRolloutSettings(s *api.ServiceSpec) {
	s.Update.Canary, s.Update.PromoteAfter, s.RestartMaxDelay = 0, nil, nil
}

func TestClientsDeclareThePresentFormat(t *testing.T) {
	if wire.KnownFormat != store.Format {
		t.Errorf("clients declare format %d, and the store has format %d", wire.KnownFormat, store.Format)
	}
}

func TestSettingOfExec(t *testing.T) {
	set := func(w *world, declares bool, disabled bool) (now bool, err error) {
		w.request.IsUndeclared = !declares
		err = w.try(func(tx *store.Tx) error {
			all, err := store.Clusters.FindAll(tx, store.All())
			if err != nil {
				return err
			}
			spec := &api.ClusterSpec{Annotations: api.Annotations{Name: "default"}, DisableExec: disabled}
			updated, err := rules.UpdateCluster(tx, all[0].ID, &all[0].Meta.Version, spec, nil)
			now = updated.GetSpec().DisableExec
			return err
		})
		return now, err
	}
	w := newWorld(t).withPresentFormat()
	for _, step := range []struct {
		declares     bool
		sends, wants bool
	}{{true, true, true}, {false, false, true}, {true, false, false}} {
		if now, err := set(w, step.declares, step.sends); err != nil || now != step.wants {
			t.Errorf("%+v: got %v, %v", step, now, err)
		}
	}
}

func TestOlderClientKeepsSettings(t *testing.T) {
	labels := ownLabels("canary=2", "promote-after=1h", "restart-max-delay=1m")
	for name, c := range map[string]struct {
		declares    bool
		spec, sends func(*api.ServiceSpec)
		keeps       bool
	}{
		"an older client":                    {false, rolloutSettings, withoutRolloutSettings, true},
		"an older client that keeps labels":  {false, labels, withoutRolloutSettings, true},
		"an older client that removes them":  {false, labels, both(withoutRolloutSettings, ownLabels()), false},
		"a client that knows the new fields": {true, rolloutSettings, withoutRolloutSettings, false},
	} {
		w, spec := newWorld(t).withPresentFormat(), serviceSpec("web")
		c.spec(spec)
		s := w.service(spec)
		w.request.IsUndeclared = !c.declares
		s, err := w.updateService(s, both(c.sends, image("nginx:2")))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for _, kept := range []bool{s.Spec.Update.GetCanary() == 2, s.Spec.Update.GetPromoteAfter() != nil, s.Spec.RestartMaxDelay != nil} {
			if kept != c.keeps {
				t.Errorf("%s: the spec is %v", name, &s.Spec)
			}
		}
	}
}

func TestOlderClientPromotesNoCanary(t *testing.T) {
	w, spec := newWorld(t).withPresentFormat(), serviceSpec("web")
	rolloutSettings(spec)
	s := w.stored(w.service(spec), func(s *api.Service) {
		s.RolledOut, s.Homes = &api.RolledOut{Task: s.Spec.Task.Copy()}, []*api.SlotHome{{Slot: 3, NodeID: "n", Hostname: "worker"}}
		s.UpdateStatus = &api.UpdateStatus{State: api.UpdateStatus_PAUSED, Canary: &api.CanaryStatus{HeldAt: store.Timestamp(time.Now())}}
	}).Copy()
	withoutRolloutSettings(&s.Spec)
	fiveReplicas(&s.Spec)
	s.RolledOut, s.Homes[0].Hostname, s.UpdateStatus.Canary = nil, "", nil
	w.request.IsUndeclared = true
	w.must(writeAll(s))
	s = store.Services.Get(w.Root(), s.ID)
	if !progress.AwaitsPromotion(s.UpdateStatus) || s.RolledOut == nil || s.Homes[0].Hostname == "" || s.Spec.Update.Canary != 2 {
		t.Errorf("the service is %v", s)
	}
}

func TestSettingOfTheResourceQuota(t *testing.T) {
	set := func(w *world, declares bool, quota *api.ResourceQuota) (now *api.ResourceQuota, err error) {
		w.request.IsUndeclared = !declares
		err = w.try(func(tx *store.Tx) error {
			c, spec := store.ClusterOf(tx), &api.ClusterSpec{Annotations: api.Annotations{Name: "default"}, ResourceQuota: quota}
			updated, err := rules.UpdateCluster(tx, c.ID, &c.Meta.Version, spec, nil)
			now = updated.GetSpec().ResourceQuota
			return err
		})
		return now, err
	}
	quota := &api.ResourceQuota{Bytes: 1}
	w := newWorld(t).withPresentFormat()
	for _, step := range []struct {
		declares     bool
		sends, wants *api.ResourceQuota
	}{{true, quota, quota}, {false, nil, quota}, {true, nil, nil}} {
		if now, err := set(w, step.declares, step.sends); err != nil || !now.Equal(step.wants) {
			t.Errorf("%+v: got %v, %v", step, now, err)
		}
	}
	for kind, bytes := range map[string]uint64{"Widget": 1, "a b": 1, "": 1, "widget": 0} {
		_, err := set(w, true, &api.ResourceQuota{KindBytes: map[string]uint64{kind: bytes}})
		want(t, err, errkind.Invalid, "spec.resource_quota.kind_bytes")
	}
}
