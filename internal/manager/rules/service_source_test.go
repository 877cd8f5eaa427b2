package rules_test

import (
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

// ownLabels replaces the labels of a service by holdfast.KEY=VALUE for each pair.
func ownLabels(pairs ...string) func(*api.ServiceSpec) {
	return func(s *api.ServiceSpec) {
		s.Annotations.Labels = map[string]string{}
		for _, pair := range pairs {
			key, value, _ := strings.Cut(pair, "=")
			s.Annotations.Labels["holdfast."+key] = value
		}
	}
}

// A service has labels that were stored without being read, among them a bad one.
func TestStoredLabels(t *testing.T) {
	for name, change := range map[string]func(*store.Tx, *api.Service) error{
		"scaling": func(tx *store.Tx, s *api.Service) error {
			fiveReplicas(&s.Spec)
			_, err := rules.UpdateService(tx, s.ID, &s.Meta.Version, &s.Spec)
			return err
		},
		"the same spec": func(tx *store.Tx, s *api.Service) error {
			_, err := rules.UpdateService(tx, s.ID, &s.Meta.Version, &s.Spec)
			return err
		},
		"a rollback": func(tx *store.Tx, s *api.Service) error {
			_, err := rules.RollbackService(tx, s.ID, &s.Meta.Version)
			return err
		},
		"a restore": func(tx *store.Tx, s *api.Service) error {
			_, err := rules.Restore(tx, store.Services.AnyTable, s, false)
			return err
		},
	} {
		w := newWorld(t)
		s := w.stored(w.service(serviceSpec("db")), func(s *api.Service) {
			s.PreviousSpec = s.Spec.Copy()
			ownLabels("replace-after=never", "rebalance=often", "sticky=true")(&s.Spec)
			ownLabels("replace-after=never", "start-deadline=soon", "sticky=1")(s.PreviousSpec)
		}).Copy()
		s.UpdateStatus = &api.UpdateStatus{State: api.UpdateStatus_PAUSED}
		w.must(writeAll(s))
		if s = store.Services.Get(w.Root(), s.ID); s.Spec.NodeLoss != nil {
			t.Fatal("a write of the status has applied the labels")
		}
		if name == "a restore" {
			w.must(func(tx *store.Tx) error {
				_, err := rules.RemoveService(tx, s.ID)
				return err
			})
		}
		err := w.try(func(tx *store.Tx) error { return change(tx, s.Copy()) })
		if s = store.Services.Get(w.Root(), s.ID); err != nil || !s.Spec.NodeLoss.GetWait() || !s.Spec.Sticky || s.UpdateStatus == nil {
			t.Errorf("%s: got %v, %v", name, s, err)
		}
	}
}

func TestNewLabels(t *testing.T) {
	w := newWorld(t)
	s := w.service(serviceSpec("db"))
	_, err := w.updateService(s, ownLabels("rebalance=often"))
	want(t, err, errkind.Invalid, `spec.annotations.labels["holdfast.rebalance"]`)

	w.withPresentFormat()
	for source, stays := range map[rules.Source]bool{rules.Edited: false, rules.Declared: true, rules.Earlier: true} {
		if s, err = w.updateService(s, ownLabels("sticky=true")); err != nil || !s.Spec.Sticky {
			t.Fatalf("got %v, %v", s, err)
		}
		spec := s.Spec.Copy()
		spec.Annotations.Labels = nil
		w.must(func(tx *store.Tx) (err error) {
			s, err = source.UpdateService(tx, s.ID, &s.Meta.Version, spec)
			return err
		})
		if s.Spec.Sticky != stays {
			t.Errorf("source %d: without the label, sticky is %t", source, s.Spec.Sticky)
		}
	}
}

func TestFollowedSwarmHasItsOwnRules(t *testing.T) {
	w := newWorld(t)
	w.request.Verbatim = true
	w.must(func(tx *store.Tx) (err error) {
		if _, err = store.Clusters.Create(tx, &api.Cluster{Follows: "swarm"}); err == nil {
			w.secrets[0], err = rules.CreateSecret(tx, &api.SecretSpec{Annotations: named("driven"), Driver: &api.Driver{Name: "vault"}})
		}
		return err
	})
	spec := serviceSpec("db")
	ownLabels("replace-after=never")(spec)
	spec.Task.GetContainer().Secrets = []*api.SecretReference{w.secretRef(0, "key")}
	if s := w.service(spec); s.Spec.NodeLoss != nil {
		t.Errorf("the swarm would get %v", s.Spec.NodeLoss)
	}
}
