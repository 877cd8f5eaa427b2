package handback

import (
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
