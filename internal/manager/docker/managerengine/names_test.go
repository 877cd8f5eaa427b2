package managerengine

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"

	"holdfast/api"
	"holdfast/manager/state/store"
)

// shuffleNames creates, renames and removes configs in one transaction. There are so few names that they change hands all the time.
func (f *fed) shuffleNames(r *rand.Rand) {
	f.write(func(tx *store.Tx) {
		for range 8 {
			name := []string{"a", "A", "b", "c", "d", "e"}[r.IntN(6)]
			all, isFree := must(store.Configs.FindAll(tx, store.All())), len(must(store.Configs.FindAll(tx, store.ByName(name)))) == 0
			switch {
			case isFree && (len(all) == 0 || r.IntN(3) == 0):
				id := fmt.Sprint(r.Uint64())
				must(store.Configs.Create(tx, &api.Config{ID: id, Spec: api.ConfigSpec{Annotations: api.Annotations{Name: name}}}))
			case isFree:
				c := all[r.IntN(len(all))].Copy()
				c.Spec.Annotations.Name = name
				must(store.Configs.Update(tx, c))
			case r.IntN(3) == 0:
				must(store.Configs.Delete(tx, all[r.IntN(len(all))].ID))
			}
		}
	})
}

func TestNamesChangeHands(t *testing.T) {
	for seed := range uint64(10) {
		synctest.Test(t, func(t *testing.T) {
			f, r := newFed(t), rand.New(rand.NewPCG(seed, 0))
			f.lead(1)
			f.settles(1, 0)
			for range 5 {
				f.shuffleNames(r)
				f.shuffleNames(r)
				f.settles(1, 0)
				f.stop() // the next leader compares the states
				f.shuffleNames(r)
				f.shuffleNames(r)
				f.lead(1)
				f.settles(1, 0)
			}
			if f.stop(); f.engine.dropped > 0 {
				t.Errorf("with seed %d, the engine has dropped %d entries", seed, f.engine.dropped)
			}
		})
	}
}

func TestSnapshotAfterDroppedCatchUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFed(t)
		f.lead(1)
		f.settles(1, 0)
		f.stop()
		f.write(func(tx *store.Tx) {
			must(store.Configs.Create(tx, &api.Config{Spec: api.ConfigSpec{Annotations: api.Annotations{Name: "a"}}}))
		})
		f.engine.drops = 1
		f.lead(1)
		f.settles(2, 0)
	})
}
