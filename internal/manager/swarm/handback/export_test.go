package handback

import (
	"errors"
	"testing"

	"holdfast/api"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// SwarmKit takes a service's version as the spec version of its next update. If a task has that one already, the update does nothing.
func TestExportedVersionIsAboveSpecVersions(t *testing.T) {
	const high = 1000
	for name, change := range map[string]func(*api.Service, *api.Task){
		"the spec":          func(s *api.Service, _ *api.Task) { s.SpecVersion = &api.Version{Index: high} },
		"the previous spec": func(s *api.Service, _ *api.Task) { s.PreviousSpecVersion = &api.Version{Index: high} },
		"a task":            func(_ *api.Service, t *api.Task) { t.SpecVersion = &api.Version{Index: high} },
	} {
		s := storetest.New(t)
		service := &api.Service{ID: "s", Spec: api.ServiceSpec{Annotations: api.Annotations{Name: "web"}}}
		task := &api.Task{ID: "t", ServiceID: "s"}
		change(service, task)
		if _, err := s.Update(t.Context(), func(tx *store.Tx) (err error) {
			if _, err = store.Services.Create(tx, service); err == nil {
				_, err = store.Tasks.Create(tx, task)
			}
			return err
		}); err != nil {
			t.Fatal(err)
		}
		if got := export(s.Root()).Services[0].Meta.Version.Index; got <= high {
			t.Errorf("%s has the version %d, and the service %d", name, high, got)
		}
	}
}

func TestExportUsesThePresentNamesOfSecretsAndConfigs(t *testing.T) {
	spec := api.ServiceSpec{Annotations: api.Annotations{Name: "web"}}
	spec.Task.Runtime = &api.TaskSpec_Container{Container: &api.ContainerSpec{
		Secrets: []*api.SecretReference{{SecretID: "k", SecretName: "key"}}, Configs: []*api.ConfigReference{{ConfigID: "c", ConfigName: "site"}},
	}}
	s := storetest.New(t)
	if _, err := s.Update(t.Context(), func(tx *store.Tx) error {
		_, errSecret := store.Secrets.Create(tx, &api.Secret{ID: "k", Spec: api.SecretSpec{Annotations: api.Annotations{Name: "key-old"}}})
		_, errConfig := store.Configs.Create(tx, &api.Config{ID: "c", Spec: api.ConfigSpec{Annotations: api.Annotations{Name: "site-old"}}})
		_, errService := store.Services.Create(tx, &api.Service{ID: "s", Spec: spec, PreviousSpec: spec.Copy()})
		_, errTask := store.Tasks.Create(tx, &api.Task{ID: "t", ServiceID: "s", Spec: spec.Task})
		return errors.Join(errSecret, errConfig, errService, errTask)
	}); err != nil {
		t.Fatal(err)
	}
	names := func(spec api.TaskSpec) string {
		return spec.GetContainer().Secrets[0].SecretName + " " + spec.GetContainer().Configs[0].ConfigName
	}
	exported := export(s.Root())
	for name, spec := range map[string]api.TaskSpec{
		"the spec": exported.Services[0].Spec.Task, "the previous spec": exported.Services[0].PreviousSpec.Task,
		"the task": exported.Tasks[0].Spec,
	} {
		if got := names(spec); got != "key-old site-old" {
			t.Errorf("%s refers to %s", name, got)
		}
	}
	if got := names(store.Services.Get(s.Root(), "s").Spec.Task); got != "key site" {
		t.Errorf("the stored service refers to %s", got)
	}
}
