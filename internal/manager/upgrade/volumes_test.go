package upgrade_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/internal/wire/clusterformat"
	"holdfast/manager/state/store"
)

// newClusterWithData returns a cluster of the last release, with each way in which that has noted a local volume.
func newClusterWithData(t *testing.T) *cluster {
	c := newCluster(t, api.Cluster{Format: clusterformat.Oldest})
	mounts := []*api.Mount{{Type: api.Mount_VOLUME, Source: "data"}}
	add(c, store.Services, &api.Service{
		ID: "db", Homes: []*api.SlotHome{{Slot: 2, NodeID: "vacated"}}, LeftData: []*api.LeftData{{Slot: 1, NodeID: "left"}},
		Spec: api.ServiceSpec{
			Annotations: api.Annotations{Name: "db"},
			Task:        api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Mounts: mounts}}},
		},
	})
	add(c, store.Tasks, &api.Task{ID: "t", ServiceID: "db", Slot: 1, NodeID: "home", SlotState: &api.SlotState{Home: "home"}})

	removed := func(at uint64, node string) *api.ServiceHomes {
		homes := []*api.SlotHome{{Slot: 1, NodeID: node}}
		return &api.ServiceHomes{Service: "mq", Removed: at, Volumes: []string{"q-{{.Task.Slot}}"}, Homes: homes}
	}
	add(c, store.Releases, &api.Release{ID: "r", Homes: []*api.ServiceHomes{removed(5, "first"), removed(9, "second")}})
	return c
}

func TestLocalVolumesBecomeRecords(t *testing.T) {
	want := []string{"data@home false", "data@left true", "data@vacated false", "q-1@first true", "q-1@second false"}
	for deaths, hasDied := 0, true; hasDied; deaths++ {
		synctest.Test(t, func(t *testing.T) {
			c := newClusterWithData(t)
			first := &mortal{cluster: c, writesLeft: deaths / 2, commitsLast: deaths%2 == 1}
			c.lead(first, time.Minute)
			hasDied = first.writesLeft < 0
			c.lead(c, time.Minute)

			var got []string
			for o := range store.LocalVolumes.After(c.Root(), "") {
				v := o.(*api.LocalVolume)
				got = append(got, fmt.Sprintf("%s@%s %t", v.Annotations.Name, v.NodeID, v.Earlier))
			}
			if slices.Sort(got); !slices.Equal(got, want) {
				t.Errorf("after a death at write %d, the records are %q", deaths/2, got)
			}
			if s, r := store.Services.Get(c.Root(), "db"), store.Releases.Get(c.Root(), "r"); len(s.LeftData)+len(r.Homes) > 0 {
				t.Errorf("the old notes are still there: %v, %v", s.LeftData, r.Homes)
			}
		})
	}
}
