package rules_test

import (
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/orchestration/progress"
	"holdfast/internal/rpc/wire"
	"holdfast/manager/rules"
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

func settingsOfFormat3(s *api.ServiceSpec) {
	s.Update = &api.UpdateConfig{Parallelism: 1, Canary: 2, PromoteAfter: types.DurationProto(time.Hour)}
	s.RestartMaxDelay = types.DurationProto(time.Minute)
}

// withoutFormat3 drops the settings that a client of format 2 cannot decode.
func withoutFormat3(s *api.ServiceSpec) {
	s.Update.Canary, s.Update.PromoteAfter, s.RestartMaxDelay = 0, nil, nil
}

func TestClientsDeclareThePresentFormat(t *testing.T) {
	if wire.KnownFormat != store.Format {
		t.Errorf("clients declare format %d, and the store has format %d", wire.KnownFormat, store.Format)
	}
}

func TestSettingsOfFormat3AreRefusedInFormat2(t *testing.T) {
	for _, change := range []func(*api.ServiceSpec){
		update(api.UpdateConfig{Canary: 1}),
		update(api.UpdateConfig{PromoteAfter: types.DurationProto(time.Hour)}),
		func(s *api.ServiceSpec) { s.RestartMaxDelay = types.DurationProto(time.Minute) },
		ownLabels("canary=1"), ownLabels("promote-after=1h"), ownLabels("restart-max-delay=1m"),
	} {
		w := newWorld(t).withSlotsFormat()
		_, err := w.updateService(w.service(serviceSpec("web")), change)
		want(t, err, errkind.Refused, "")
	}
}

func TestSettingOfExec(t *testing.T) {
	set := func(w *world, knows uint32, disabled bool) (now bool, err error) {
		w.request.KnownFormat = knows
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
	_, err := set(newWorld(t).withSlotsFormat(), 3, true)
	want(t, err, errkind.Refused, "")
	w := newWorld(t).withPresentFormat()
	for _, step := range []struct {
		knows        uint32
		sends, wants bool
	}{{3, true, true}, {2, false, true}, {3, false, false}} {
		if now, err := set(w, step.knows, step.sends); err != nil || now != step.wants {
			t.Errorf("%+v: got %v, %v", step, now, err)
		}
	}
}

func TestOlderClientKeepsSettings(t *testing.T) {
	labels := ownLabels("canary=2", "promote-after=1h", "restart-max-delay=1m")
	for name, c := range map[string]struct {
		knows       uint32
		spec, sends func(*api.ServiceSpec)
		keeps       bool
	}{
		"an older client":                    {2, settingsOfFormat3, withoutFormat3, true},
		"an older client that keeps labels":  {2, labels, withoutFormat3, true},
		"an older client that removes them":  {2, labels, both(withoutFormat3, ownLabels()), false},
		"a client that knows the new fields": {3, settingsOfFormat3, withoutFormat3, false},
	} {
		w, spec := newWorld(t).withPresentFormat(), serviceSpec("web")
		c.spec(spec)
		s := w.service(spec)
		w.request.KnownFormat = c.knows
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
	settingsOfFormat3(spec)
	s := w.stored(w.service(spec), func(s *api.Service) {
		s.RolledOut, s.Homes = &api.RolledOut{Task: s.Spec.Task.Copy()}, []*api.SlotHome{{Slot: 3, NodeID: "n", Hostname: "worker"}}
		s.UpdateStatus = &api.UpdateStatus{State: api.UpdateStatus_PAUSED, Canary: &api.CanaryStatus{HeldAt: store.Timestamp(time.Now())}}
	}).Copy()
	withoutFormat3(&s.Spec)
	fiveReplicas(&s.Spec)
	s.RolledOut, s.Homes[0].Hostname, s.UpdateStatus.Canary = nil, "", nil
	w.request.KnownFormat = 2
	w.must(writeAll(s))
	s = store.Services.Get(w.Root(), s.ID)
	if !progress.AwaitsPromotion(s.UpdateStatus) || s.RolledOut == nil || s.Homes[0].Hostname == "" || s.Spec.Update.Canary != 2 {
		t.Errorf("the service is %v", s)
	}
}

func TestSettingOfTheResourceQuota(t *testing.T) {
	set := func(w *world, knows uint32, quota *api.ResourceQuota) (now *api.ResourceQuota, err error) {
		w.request.KnownFormat = knows
		err = w.try(func(tx *store.Tx) error {
			c, spec := store.ClusterOf(tx), &api.ClusterSpec{Annotations: api.Annotations{Name: "default"}, ResourceQuota: quota}
			updated, err := rules.UpdateCluster(tx, c.ID, &c.Meta.Version, spec, nil)
			now = updated.GetSpec().ResourceQuota
			return err
		})
		return now, err
	}
	quota := &api.ResourceQuota{Bytes: 1}
	_, err := set(newWorld(t).withSlotsFormat(), 4, quota)
	want(t, err, errkind.Refused, "")
	w := newWorld(t).withPresentFormat()
	for _, step := range []struct {
		knows        uint32
		sends, wants *api.ResourceQuota
	}{{4, quota, quota}, {3, nil, quota}, {4, nil, nil}} {
		if now, err := set(w, step.knows, step.sends); err != nil || !now.Equal(step.wants) {
			t.Errorf("%+v: got %v, %v", step, now, err)
		}
	}
	for kind, bytes := range map[string]uint64{"Widget": 1, "a b": 1, "": 1, "widget": 0} {
		_, err := set(w, 4, &api.ResourceQuota{KindBytes: map[string]uint64{kind: bytes}})
		want(t, err, errkind.Invalid, "spec.resource_quota.kind_bytes")
	}
}
