package mirror

import (
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/ca"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/swarm/follow/followtest"
)

func TestCheckExport(t *testing.T) {
	root, err := ca.NewRoot(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		key     []byte
		exports bool
	}{"the CA's key": {root.Key, true}, "no key": {nil, false}, "a key that cannot be read": {[]byte("key"), false}} {
		follower := followtest.New(t).Cluster
		swarm := &api.Cluster{ID: followtest.ID, Spec: rules.DefaultClusterSpec(), RootCA: api.RootCA{CACert: root.Certificate, CAKey: c.key}}
		if err := follower.Importer().Reload(t.Context(), 100, &api.StoreSnapshot{Clusters: []*api.Cluster{swarm}}); err != nil {
			t.Fatal(err)
		}
		if err := CheckExport(follower.Root()); (err == nil) != c.exports {
			t.Errorf("with %s: %v", name, err)
		}
	}
}
