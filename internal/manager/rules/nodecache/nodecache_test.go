package nodecache

import (
	"fmt"
	"slices"
	"testing"

	"holdfast/api"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// Each round adds a node, changes the one before, and removes the one before that.
func TestCacheFollowsTheStore(t *testing.T) {
	var c Cache
	s := storetest.New(t)
	for i := range 50 {
		before := s.Root()
		_, err := s.Update(t.Context(), func(tx *store.Tx) error {
			_, err := store.Nodes.Create(tx, &api.Node{ID: fmt.Sprint("n", i)})
			if n := store.Nodes.Get(tx, fmt.Sprint("n", i-1)).Copy(); n != nil && err == nil {
				n.Status.State = api.NodeStatus_DOWN
				_, err = store.Nodes.Update(tx, n)
			}
			if i >= 2 && err == nil {
				_, err = store.Nodes.Delete(tx, fmt.Sprint("n", i-2))
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}

		for _, tx := range []store.ReadTx{s.Root(), before} {
			want, err := store.Nodes.FindAll(tx, store.All())
			if got := c.All(tx); err != nil || !slices.EqualFunc(got, want, func(a, b *api.Node) bool { return a.Equal(b) }) {
				t.Fatalf("got %v, want %v, %v", got, want, err)
			}
		}
		if c.Get(s.Root(), fmt.Sprint("n", i-2)) != nil || len(c.nodes) > 6 {
			t.Fatalf("removed nodes are kept: %v", c.nodes)
		}
	}
}
