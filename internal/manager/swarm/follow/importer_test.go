package follow_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/swarm/follow"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

const (
	created = api.StoreActionKind_STORE_ACTION_CREATE
	updated = api.StoreActionKind_STORE_ACTION_UPDATE
	removed = api.StoreActionKind_STORE_ACTION_REMOVE
)

func service(id, image string, version uint64) *api.Service {
	return &api.Service{
		ID: id, Meta: api.Meta{Version: api.Version{Index: version}},
		Spec: api.ServiceSpec{
			Annotations: api.Annotations{Name: "same"}, // the store would refuse a second one
			Task:        api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: image}}},
		},
	}
}

func action(kind api.StoreActionKind, s *api.Service) api.StoreAction {
	return api.StoreAction{Action: kind, Target: &api.StoreAction_Service{Service: s}}
}

// services returns what the store has, as "ID image version".
func services(s *store.MemoryStore) string {
	var all []string
	for any := range store.Services.After(s.Root(), "") {
		o, _ := any.(*api.Service)
		all = append(all, fmt.Sprint(o.ID, " ", o.Spec.Task.GetContainer().GetImage(), " ", o.Meta.SwarmVersion.GetIndex()))
	}
	return strings.Join(all, ", ")
}

// Entries and snapshots lead to the same state, each entry in one revision, and nothing that was stored before is stored again.
func TestImporter(t *testing.T) {
	s := storetest.NewLeader(t, "m", store.Options{}).Auto(true).Store
	i := follow.Importer{Store: s}
	snapshot := func(all ...*api.Service) *api.StoreSnapshot { return &api.StoreSnapshot{Services: all} }
	for _, step := range []struct {
		name      string
		do        func() error
		want      string
		revisions uint64
	}{
		{"a snapshot", func() error {
			return i.Reload(t.Context(), 5, snapshot(service("a", "one", 3), service("b", "one", 4)))
		}, "a one 3, b one 4", 1},
		{"an entry", func() error {
			return i.Apply(t.Context(), 6, []api.StoreAction{action(updated, service("a", "two", 6)), action(removed, service("b", "", 0)), action(created, service("c", "two", 6))})
		}, "a two 6, c two 6", 1},
		{"the entry again", func() error { return i.Apply(t.Context(), 6, []api.StoreAction{action(removed, service("a", "", 0))}) }, "a two 6, c two 6", 0},
		{"an entry that removes what is not there", func() error { return i.Apply(t.Context(), 7, []api.StoreAction{action(removed, service("x", "", 0))}) }, "a two 6, c two 6", 0},
		{"a later snapshot", func() error {
			return i.Reload(t.Context(), 900, snapshot(service("c", "two", 6), service("d", "three", 800)))
		}, "c two 6, d three 800", 1},
	} {
		before := s.Root().Revision()
		if err := step.do(); err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}
		if got := services(s); got != step.want || s.Root().Revision() != before+step.revisions {
			t.Errorf("%s: %s in %d revisions, want %s in %d", step.name, got, s.Root().Revision()-before, step.want, step.revisions)
		}
	}
	if s.Followed() != 900 {
		t.Errorf("followed up to %d", s.Followed())
	}
	if err := i.Apply(t.Context(), 901, []api.StoreAction{{Action: created}}); !errkind.Is(err, errkind.Invalid) || !strings.Contains(err.Error(), "change 1 of entry 901") {
		t.Errorf("an action without an object: %v", err)
	}
}

// A snapshot that is too large for one transaction is stored in several, and counts as followed only after the last one.
func TestLargeSnapshot(t *testing.T) {
	s := storetest.NewLeader(t, "m", store.Options{}).Auto(true).Store
	var all []*api.Service
	for n := range 700 {
		all = append(all, service(fmt.Sprintf("s%03d", n), strings.Repeat("x", 10_000), 1))
	}
	i := follow.Importer{Store: s}
	swarm := []*api.Cluster{{ID: "swarm", RootCA: api.RootCA{CAKey: []byte("key")}}}
	if err := i.Reload(t.Context(), 9, &api.StoreSnapshot{Services: all, Clusters: swarm}); err != nil {
		t.Fatal(err)
	}
	if n := len(slices.Collect(store.Services.After(s.Root(), ""))); n != 700 || s.Followed() != 9 {
		t.Errorf("%d services, followed up to %d", n, s.Followed())
	}
	if c := store.Swarms.Get(s.Root(), "swarm"); string(c.GetCluster().RootCA.CAKey) != "key" || len(slices.Collect(store.Clusters.After(s.Root(), ""))) != 0 {
		t.Errorf("the swarm's cluster object is %+v", c)
	}
	log, err := s.Changes(0, 100)
	if err != nil || len(log) < 4 {
		t.Errorf("%d revisions, %v", len(log), err)
	}
}
