package dispatcher_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/manager/state/store"
)

func TestNodeIsUnheardWhileItStopsUnknownContainers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const grace = time.Minute
		f := newFixture(t)
		w := f.join("n")
		f.assign("t", "n")
		f.change("t", func(t *api.Task) {
			t.Spec.Runtime = &api.TaskSpec_Container{Container: &api.ContainerSpec{
				Image: "db:1", StopGracePeriod: types.DurationProto(grace), Mounts: []*api.Mount{{Type: api.Mount_VOLUME, Source: "d", Target: "/d"}},
			}}
		})
		f.update(func(tx *store.Tx) error {
			n := store.Nodes.Get(tx, "n").Copy()
			n.Status.Unheard = true
			_, err := store.Nodes.Update(tx, n)
			return err
		})

		w.begin()
		go w.beat()
		time.Sleep(grace)
		if !f.node("n").Status.Unheard {
			t.Error("the node is heard while a container may still be stopping")
		}
		time.Sleep(20 * time.Second)
		if f.node("n").Status.Unheard {
			t.Error("the node stays unheard")
		}
	})
}
