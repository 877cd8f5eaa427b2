package follow_test

import (
	"testing"

	"holdfast/api"
	"holdfast/internal/manager/swarm/follow"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// After a swarm was restored, the store takes the entries of its new history, although it has had entries with their indexes.
func TestReloadGoesBack(t *testing.T) {
	config := func(name string) *api.Config {
		return &api.Config{ID: name, Spec: api.ConfigSpec{Annotations: api.Annotations{Name: name}}}
	}
	for name, lost := range map[string][]*api.Config{"with lost objects": {config("lost")}, "with the same objects": nil} {
		i := follow.Importer{Store: storetest.New(t)}
		clusters := []*api.Cluster{{ID: "swarm"}}
		if err := i.Reload(t.Context(), 50, &api.StoreSnapshot{Clusters: clusters, Configs: lost}); err != nil {
			t.Fatal(err)
		}
		if err := i.Reload(t.Context(), 10, &api.StoreSnapshot{Clusters: clusters}); err != nil {
			t.Fatal(err)
		}
		create := api.StoreAction{Action: api.StoreActionKind_STORE_ACTION_CREATE, Target: &api.StoreAction_Config{Config: config("later")}}
		if err := i.Apply(t.Context(), 11, []api.StoreAction{create}); err != nil {
			t.Fatal(err)
		}
		if tx := i.Store.Root(); i.Followed() != 11 || store.Configs.Count(tx, "") != 1 || store.Configs.Get(tx, "later") == nil {
			t.Errorf("%s: the store is at %d, with %d configs", name, i.Followed(), store.Configs.Count(tx, ""))
		}
	}
}
