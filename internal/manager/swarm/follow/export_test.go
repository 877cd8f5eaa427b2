package follow_test

import (
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/manager/swarm/follow"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// Objects of a swarm are exported as they were imported, with the swarm's versions and times. Other objects are left out.
func TestExport(t *testing.T) {
	s := storetest.NewLeader(t, "m", store.Options{}).Auto(true).Store
	meta := func(version uint64) api.Meta {
		return api.Meta{Version: api.Version{Index: version}, CreatedAt: &types.Timestamp{Seconds: 1}, UpdatedAt: &types.Timestamp{Seconds: int64(version)}}
	}
	named := func(name string) api.Annotations {
		return api.Annotations{Name: name, Labels: map[string]string{"a": "1"}}
	}
	first := service("web", "nginx", 4)
	first.Meta = meta(4)
	first.XXX_unrecognized = []byte{0xa0, 0x06, 0x07} // field 100, which a later SwarmKit may have
	want := &api.StoreSnapshot{
		Clusters:   []*api.Cluster{{ID: "swarm", Meta: meta(9), Spec: api.ClusterSpec{Annotations: named("default")}, RootCA: api.RootCA{CAKey: []byte("key")}}},
		Nodes:      []*api.Node{{ID: "node", Meta: meta(8), Role: api.NodeRole_MANAGER}},
		Services:   []*api.Service{first},
		Tasks:      []*api.Task{{ID: "task", Meta: meta(7), ServiceID: "web", NodeID: "node", Spec: first.Spec.Task}},
		Networks:   []*api.Network{{ID: "network", Meta: meta(6), Spec: api.NetworkSpec{Annotations: named("ingress"), Ingress: true}}},
		Secrets:    []*api.Secret{{ID: "secret", Meta: meta(5), Spec: api.SecretSpec{Annotations: named("s"), Data: []byte("s3cr3t")}}},
		Configs:    []*api.Config{{ID: "config", Meta: meta(4), Spec: api.ConfigSpec{Annotations: named("c"), Data: []byte("data")}}},
		Volumes:    []*api.Volume{{ID: "volume", Meta: meta(3), Spec: api.VolumeSpec{Annotations: named("v")}}},
		Extensions: []*api.Extension{{ID: "extension", Meta: meta(2), Annotations: named("e")}},
		Resources:  []*api.Resource{{ID: "resource", Meta: meta(1), Annotations: named("r"), Kind: "e"}},
	}
	if _, err := s.Update(t.Context(), func(tx *store.Tx) error {
		_, err := store.Clusters.Create(tx, &api.Cluster{ID: "own", Spec: api.ClusterSpec{Annotations: named("default")}})
		return err
	}); err != nil {
		t.Fatal(err)
	}
	if err := (follow.Importer{Store: s}).Reload(t.Context(), 10, want.Copy()); err != nil {
		t.Fatal(err)
	}
	got := &api.StoreSnapshot{}
	for o := range storetest.Objects(s.Root()) {
		copied := store.KindOf(o).Copy(o)
		switch o := copied.(type) { // fields that Holdfast would set
		case *api.Network:
			o.LastAddress = "192.0.2.1"
		case *api.Swarm:
			o.Cluster.Spec.Controllers, o.Cluster.Spec.History.Age = true, &types.Duration{Seconds: 1}
		}
		follow.Export(got, copied)
	}
	if !got.Equal(want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}
