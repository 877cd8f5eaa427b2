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

func TestNewIncarnationWaitsForItsEngines(t *testing.T) {
	for name, c := range map[string]struct {
		format uint32
		member holdfast.Peer
		want   bool
	}{
		"a restore":               {store.Format, holdfast.Peer{NodeID: "new", Addr: "old:1"}, true},
		"forced at a new address": {store.Format, holdfast.Peer{NodeID: "m", Addr: "new:1"}, true},
		"forced in place":         {store.Format, holdfast.Peer{NodeID: "m", Addr: "old:1"}, false},
		"a backup in format 3":    {3, holdfast.Peer{NodeID: "new", Addr: "new:1"}, true},
		"a backup in format 1":    {1, holdfast.Peer{NodeID: "new", Addr: "new:1"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := storetest.New(t)
			_, err := s.Update(t.Context(), func(tx *store.Tx) error {
				_, cluster := store.Clusters.Create(tx, &api.Cluster{ID: "c", Format: c.format})
				_, active := store.Nodes.Create(tx, &api.Node{ID: "active"})
				_, drained := store.Nodes.Create(tx, &api.Node{ID: "drained", Spec: api.NodeSpec{Availability: api.NodeSpec_DRAIN}})
				return errors.Join(cluster, active, drained)
			})
			if err != nil {
				t.Fatal(err)
			}
			old := storetest.NewLeader(t, "old", store.Options{})
			old.Restore(storetest.Save(t, s.RefoundCounted(holdfast.Peer{RaftID: 8, NodeID: "m", Addr: "old:1"})))
			r, err := plan(old.Store, store.ClusterOf(old.Store.Root()), Options{}, 8)
			if err != nil {
				t.Fatal(err)
			}
			if err := r.begin(); err != nil {
				t.Fatal(err)
			}
			c.member.RaftID = 9
			image, err := r.image(c.member)
			if err != nil {
				t.Fatal(err)
			}
			next := storetest.NewLeader(t, "next", store.Options{})
			next.Restore(storetest.Save(t, image))
			isUnheard := func(id string) bool { return store.Nodes.Get(next.Store.Root(), id).Status.Unheard }
			if isUnheard("active") != c.want || isUnheard("drained") {
				t.Errorf("waits for the active node: %v, for the drained one: %v", isUnheard("active"), isUnheard("drained"))
			}
		})
	}
}
