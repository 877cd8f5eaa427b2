package store_test

import (
	"fmt"
	"slices"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

func TestTracker(t *testing.T) {
	member := storetest.NewLeader(t, "a", store.Options{}).Auto(true)
	s := member.Store
	place := func(node string, ids ...string) { // an empty node removes the tasks
		t.Helper()
		_, err := s.Update(t.Context(), func(tx *store.Tx) (err error) {
			for _, id := range ids {
				switch old := store.Tasks.Get(tx, id); {
				case node == "":
					_, err = store.Tasks.Delete(tx, id)
				case old == nil:
					_, err = store.Tasks.Create(tx, &api.Task{ID: id, NodeID: node})
				default:
					_, err = store.Tasks.Update(tx, &api.Task{ID: id, Meta: old.Meta, NodeID: node})
				}
				if err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	tracker := s.NewWaker().Track(store.Value{Kind: holdfast.Kind_KIND_TASK, Index: "node", Value: "own"})
	want := func(what string, woken, known bool, ids ...string) {
		t.Helper()
		wasWoken := len(tracker.C) > 0
		tx, got, gotKnown := tracker.Take(holdfast.Kind_KIND_TASK)
		if wasWoken != woken || gotKnown != known || !slices.Equal(got, ids) || tx.Revision() != s.Root().Revision() || len(tracker.C) > 0 {
			t.Errorf("%s: woken %t, known %t, %q at revision %d", what, wasWoken, gotKnown, got, tx.Revision())
		}
	}
	want("at first", false, false)
	place("other", "a", "b")
	want("tasks of another node", false, true)
	place("own", "c", "b")
	place("own", "d")
	want("several revisions", true, true, "b", "c", "d")
	place("other", "b")
	place("", "c")
	want("tasks that have left", true, true, "b", "c")
	for n := range 1100 {
		place("own", fmt.Sprint("many", n))
	}
	want("very many", true, false)
	place("", "d")
	want("after very many", true, true, "d")
	member.Restore(storetest.Save(t, s.Image()))
	want("a snapshot", true, false)
	member.Elect(2)
	place("own", "e")
	want("after a snapshot", true, true, "e")
	tracker.Stop()
	place("own", "f")
	want("stopped", false, true)
}
