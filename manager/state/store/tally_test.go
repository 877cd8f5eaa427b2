package store_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

type bySlot struct{}

func (bySlot) Class(o state.Object) any {
	t, _ := o.(*api.Task)
	return t.Slot
}

func checkTally(t *testing.T, tx store.ReadTx) {
	t.Helper()
	want := map[any]int{}
	for o := range store.Tasks.After(tx, "") {
		want[bySlot{}.Class(o)]++
	}
	if got := store.Tasks.Tally(tx, bySlot{}); !maps.Equal(got, want) {
		t.Fatalf("at revision %d: %v, want %v", tx.Revision(), got, want)
	}
}

// A tally equals a count of all objects: in transactions, after discarded ones, in old roots, and beyond the change log.
func TestTally(t *testing.T) {
	s, r := storetest.NewLoop(t, store.Options{MaxLog: 8}).Store, rand.New(rand.NewPCG(1, 0)) //nolint:gosec // the same numbers each time
	discard := errors.New("discarded")
	var roots []store.ReadTx
	for step := range 300 {
		_, err := s.Update(t.Context(), func(tx *store.Tx) (err error) {
			for range 3 {
				id := fmt.Sprint(r.IntN(6))
				if old := store.Tasks.Get(tx, id); old == nil {
					_, err = store.Tasks.Create(tx, &api.Task{ID: id})
				} else if r.IntN(3) > 0 {
					_, err = store.Tasks.Update(tx, &api.Task{ID: id, Meta: old.Meta, Slot: r.Uint64N(3)})
				} else {
					_, err = store.Tasks.Delete(tx, id)
				}
				checkTally(t, tx)
			}
			if step%4 == 0 {
				return discard
			}
			return err
		})
		if err != nil && !errors.Is(err, discard) && !errkind.Is(err, errkind.Exists) {
			t.Fatal(err)
		}
		roots = append(roots, s.Root())
		checkTally(t, roots[max(0, step-r.IntN(30))])
	}
}

func TestChangedSince(t *testing.T) {
	s := storetest.NewLoop(t, store.Options{MaxLog: 2}).Store
	began := s.Root().Revision()
	for i, want := range [][]string{{"0"}, {"0", "1"}, {"0", "1", "2"}, nil} {
		if _, err := s.Update(t.Context(), func(tx *store.Tx) error {
			_, err := store.Tasks.Create(tx, &api.Task{ID: fmt.Sprint(i)})
			if got, ok := store.Tasks.ChangedSince(tx, began); !slices.Equal(got, want) || ok != (want != nil) {
				t.Errorf("got %v, %v, want %v", got, ok, want)
			}
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}
}
