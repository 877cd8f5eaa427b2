package copies

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

func write(t *testing.T, s *store.MemoryStore, change func(*store.Tx) error) {
	t.Helper()
	if _, err := s.Update(t.Context(), change); err != nil {
		t.Fatal(err)
	}
}

func newStore(t *testing.T) *store.MemoryStore {
	s := storetest.New(t)
	write(t, s, func(tx *store.Tx) error {
		_, err := store.Clusters.Create(tx, &api.Cluster{Format: store.Format})
		return err
	})
	return s
}

func TestIsFullFollowsTheRecords(t *testing.T) {
	s := newStore(t)
	record := func(tx *store.Tx, i int) error {
		return Edit(tx, &api.SlotHome{NodeID: "n"}, fmt.Sprint("v", i), func(*api.LocalVolume) {})
	}
	want := func(tx store.ReadTx, isFull bool) {
		t.Helper()
		if IsFull(tx) != isFull {
			t.Fatalf("IsFull is %v with %d records", !isFull, store.LocalVolumes.Count(tx, ""))
		}
	}

	for from := 0; from < MaxRecords; from += store.MaxOperations {
		write(t, s, func(tx *store.Tx) (err error) {
			for i := from; i < min(from+store.MaxOperations, MaxRecords) && err == nil; i++ {
				want(tx, false)
				err = record(tx, i)
			}
			return err
		})
	}
	want(s.Root(), true)

	write(t, s, func(tx *store.Tx) error {
		want(tx, true)
		_, err := store.LocalVolumes.Delete(tx, idOf("n", "v0"))
		want(tx, false)
		return err
	})
	want(s.Root(), false)
}

// A guard must find the same rivals among uncommitted tasks as among stored ones.
func TestRivalsOnANode(t *testing.T) {
	service := &api.Service{ID: "s", Spec: api.ServiceSpec{Annotations: api.Annotations{Name: "s"}}}
	run := &api.Version{}
	oneOff := api.Annotations{Labels: map[string]string{servicelabel.OneOff: "db"}}
	for name, c := range map[string]struct {
		other api.Task
		want  string
	}{
		"a task of a service":         {api.Task{ServiceID: "s", NodeID: "n"}, ""},
		"a task of a job":             {api.Task{ServiceID: "s", NodeID: "n", JobIteration: run}, ""},
		"a one-off command":           {api.Task{ServiceID: "s", NodeID: "n", JobIteration: run, ServiceAnnotations: oneOff}, "one-off"},
		"a task of a removed service": {api.Task{ServiceID: "gone", NodeID: "n"}, "removed service"},
		"that on another node":        {api.Task{ServiceID: "gone", NodeID: "m"}, ""},
	} {
		container := &api.ContainerSpec{Mounts: []*api.Mount{{Type: api.Mount_VOLUME, Source: "data", Target: "/data"}}}
		spec := api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: container}}
		check := func(tx store.ReadTx) {
			why := NewGuard(tx).Rival(&api.Task{ID: "new", NodeID: "n", Spec: spec})
			if (why == "") != (c.want == "") || !strings.Contains(why, c.want) {
				t.Errorf("%s: got %q, want %q", name, why, c.want)
			}
		}

		s := newStore(t)
		write(t, s, func(tx *store.Tx) error {
			if _, err := store.Services.Create(tx, service.Copy()); err != nil {
				return err
			}
			c.other.Spec, c.other.DesiredState, c.other.Status.State = spec, api.TaskState_RUNNING, api.TaskState_RUNNING
			_, err := store.Tasks.Create(tx, &c.other)
			check(tx)
			return err
		})
		check(s.Root())
	}
}

func TestOnlyUnusedRecordsAreForgotten(t *testing.T) {
	for _, c := range []struct {
		volume, home, node string
		stays              bool
	}{
		{volume: "data-1", home: "a", node: "a", stays: true},
		{volume: "data-1", home: "a", node: "b"},
		{volume: "data-2", home: "a", node: "a"},
		{volume: "data-1", node: "b", stays: true}, // a slot without a home may choose it
	} {
		mounts := []*api.Mount{{Type: api.Mount_VOLUME, Source: "data-{{.Task.Slot}}", Target: "/data"}}
		service := &api.Service{Homes: []*api.SlotHome{{Slot: 1, NodeID: c.home}}, Spec: api.ServiceSpec{
			Annotations: api.Annotations{Name: "db"},
			Task:        api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Mounts: mounts}}},
			Mode:        &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1}},
		}}

		s := newStore(t)
		write(t, s, func(tx *store.Tx) error {
			_, noService := store.Services.Create(tx, service)
			_, noNode := store.Nodes.Create(tx, &api.Node{ID: c.node})
			return errors.Join(noService, noNode, Edit(tx, &api.SlotHome{NodeID: c.node}, c.volume, func(*api.LocalVolume) {}))
		})
		write(t, s, func(tx *store.Tx) error {
			volumes := []holdfast.NodeVolume{{NodeID: c.node, Name: c.volume}}
			return Apply(tx, &holdfast.CopiesChange{Step: holdfast.CopiesChange_NOT_FOUND, Volumes: volumes, AsOf: s.Root().Revision()})
		})
		if stays := Get(s.Root(), c.node, c.volume) != nil; stays != c.stays {
			t.Errorf("%+v: stays is %v", c, stays)
		}
	}
}
