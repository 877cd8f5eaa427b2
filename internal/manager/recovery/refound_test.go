package recovery

import (
	"errors"
	"fmt"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/clustervolume"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// The backup may have an old format, and the new incarnation must doubt its volumes before it is upgraded.
func TestNewIncarnationDoubtsItsVolumes(t *testing.T) {
	s := storetest.New(t)
	_, err := s.Update(t.Context(), func(tx *store.Tx) error {
		var errs []error
		collect := func(_ any, err error) { errs = append(errs, err) }
		collect(store.Clusters.Create(tx, &api.Cluster{ID: "c", Format: 3, Spec: api.ClusterSpec{Controllers: true}}))
		for name, plugin := range map[string]string{"a": "csi", "b": "csi", "other": "other"} {
			description := &api.NodeDescription{Hostname: name, CSIInfo: []*api.NodeCSIInfo{{PluginName: plugin}}}
			collect(store.Nodes.Create(tx, &api.Node{ID: name, Description: description}))
		}
		collect(store.Volumes.Create(tx, &api.Volume{
			ID: "v", Spec: api.VolumeSpec{Annotations: api.Annotations{Name: "data"}, Driver: &api.Driver{Name: "csi"}},
			PublishStatus: []*api.VolumePublishStatus{{NodeID: "a", State: api.VolumePublishStatus_PUBLISHED, Revision: 1}},
		}))
		return errors.Join(errs...)
	})
	if err != nil {
		t.Fatal(err)
	}
	r, err := plan(s, store.ClusterOf(s.Root()), Options{}, 0)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := fmt.Sprint(r.Volumes), "[{data [a] [a b]}]"; got != want {
		t.Errorf("the plan lists %s, want %s", got, want)
	}
	if err := r.begin(); err != nil {
		t.Fatal(err)
	}
	image, err := r.image(holdfast.Peer{RaftID: 9})
	if err != nil {
		t.Fatal(err)
	}
	next := storetest.NewLeader(t, "next", store.Options{})
	next.Restore(storetest.Save(t, image))
	found, err := store.Volumes.FindAll(next.Store.Root(), store.ByField(kinds.FieldVolumeNode, "b"))
	if err != nil || len(found) != 1 || len(clustervolume.InDoubt(found[0], "a")) != 2 {
		t.Errorf("the volumes of node b are %v, %v", found, err)
	}
}
