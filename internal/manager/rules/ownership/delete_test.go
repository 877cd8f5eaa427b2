package ownership_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/leader"
	"holdfast/internal/model/kinds"
	"holdfast/manager/controlapi"
	"holdfast/manager/state/store"
)

func TestTreeGoesFromTheBottom(t *testing.T) {
	c := newCluster(t, loadFiles(t))
	c.must(add("a/t", finalizers("bill")), add("b/db", ownedBy("A/T"), finalizers("cloud")), add("b/copy", ownedBy("b/db")), add("b/other"))
	top, db, copied := c.get("a/t"), c.get("b/db"), c.get("b/copy")

	c.must(remove(top))
	c.want("a/t! [bill children]; b/copy < b/db; b/db < A/T [cloud]; b/other")
	c.sweep()
	c.want("a/t! [bill children]; b/db! < A/T [cloud]; b/other")
	c.must(update(c.get("b/db"), finalizers()))
	c.sweep()
	c.want("a/t! [bill]; b/other")
	c.must(update(c.get("a/t"), finalizers()))
	c.sweep()
	c.want("b/other")

	for r, want := range map[*api.Resource][]string{
		top:    {"1 admin", "2 admin", "3 manager the children are gone", "4 admin", "manager the finalizers are released"},
		copied: {"1 admin", "manager the owner b/db is being deleted"},
		db: {
			"1 admin", "2 manager the owner a/t is being deleted", "3 manager the children are gone", "4 admin",
			"manager the finalizers are released",
		},
	} {
		var got []string
		for revision, change := range c.Store.Log().Of(resources, r.ID) {
			text := revision.Request.Caller + " " + revision.Request.Message
			if change.New != nil {
				meta := change.New.GetMeta()
				text = fmt.Sprint(meta.Generation, " ", meta.SpecActor, " ", meta.SpecMessage)
			}
			got = append(got, strings.TrimSpace(text))
		}
		if !slices.Equal(got, want) {
			t.Errorf("the history of %s is %q, want %q", r.Annotations.Name, got, want)
		}
	}
}

func TestReplyOfARemovalShowsTheMark(t *testing.T) {
	c := newCluster(t, loadFiles(t))
	c.must(add("a/plain"), add("a/final", finalizers("f")), add("a/marked", finalizers("f")))
	c.must(remove(c.get("a/marked")))
	removals := []*holdfast.Operation{remove(c.get("a/plain")), remove(c.get("a/final")), remove(c.get("a/marked"))}

	for _, attempt := range []string{"first attempt", "replay"} {
		reply, err := c.txn(client{requestID: "0.abcdefghijklmnop"}, removals...)
		c.check(err)
		for i, want := range []bool{false, true, true} {
			if got := kinds.IsDeleting(reply.Objects[i].GetResource()); got != want {
				t.Errorf("%s: object %d has the mark: %v, want %v", attempt, i, got, want)
			}
		}
	}
}

func TestControlAPIKeepsOwnership(t *testing.T) {
	c := newCluster(t, loadFiles(t))
	c.must(add("a/top"), add("b/x", ownedBy("a/top"), finalizers("f")))
	c.must(remove(c.get("b/x")))
	control, x := controlapi.New(c.Store, reader{c.Store}), c.get("b/x")

	_, err := control.UpdateResource(t.Context(), &api.UpdateResourceRequest{
		ResourceID: x.ID, ResourceVersion: &x.Meta.Version, Payload: &types.Any{Value: []byte("new")},
	})
	c.check(err)
	for _, key := range []string{"a/top", "b/x"} {
		_, err := control.RemoveResource(t.Context(), &api.RemoveResourceRequest{ResourceID: c.get(key).ID})
		if !errkind.Is(err, errkind.Refused) {
			t.Errorf("removal of %s: %v", key, err)
		}
	}

	extensions, err := store.Extensions.FindAll(c.Store.Root(), store.ByName("b"))
	c.check(err)
	_, err = control.RemoveExtension(t.Context(), &api.RemoveExtensionRequest{ExtensionID: extensions[0].ID})
	if !errkind.Is(err, errkind.Refused) {
		t.Errorf("removal of the kind of a marked resource: %v", err)
	}
	c.want("a/top; b/x! < a/top [f]")
}

func TestLargestResourcesCanBeDeletedAtAFullQuota(t *testing.T) {
	const count = 6 // more than fit into one transaction
	c := newCluster(t, loadFiles(t))
	c.must(add("a/top", finalizers("f")))
	keys := []string{"a/top"}
	for i := range count {
		keys = append(keys, fmt.Sprint("b/x", i))
		c.must(add(keys[i+1], ownedBy("a/top"), finalizers("f")))
	}

	for _, key := range keys {
		r := c.get(key)
		for size := store.MaxObjectBytes - r.Size(); c.get(key).Payload == nil; size-- {
			_, err := c.txn(client{}, update(r, func(r *api.Resource) { r.Payload = &types.Any{Value: make([]byte, size)} }))
			if err != nil && !errkind.Is(err, errkind.Limit) {
				t.Fatal(err)
			}
		}
	}
	c.changeCluster(func(c *api.Cluster) { c.Spec.ResourceQuota = &api.ResourceQuota{Bytes: 1} })

	c.must(remove(c.get("a/top")))
	for _, key := range slices.Backward(keys) {
		c.sweep()
		c.must(update(c.get(key), finalizers()))
	}
	c.sweep()
	c.want("")
}

// observedStore calls a function before each of the leader's transactions.
type observedStore struct {
	*store.MemoryStore
	before func()
}

func (s observedStore) Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error) {
	s.before()
	return s.MemoryStore.Update(ctx, fn)
}

// addMany creates resources in full transactions.
func (c *cluster) addMany(count int, nth func(int) *api.Resource) {
	var all []*holdfast.Operation
	for i := range count {
		all = append(all, create(nth(i)))
	}
	for part := range slices.Chunk(all, store.MaxOperations) {
		c.must(part...)
	}
}

func TestLargeTreesTakeFewTransactions(t *testing.T) {
	const count = 3*store.MaxOperations + 1
	for name, row := range map[string]struct {
		edits        []edit
		grandchild   bool
		left, atMost int
	}{
		"plain children":           {left: 0, atMost: 5},
		"children with finalizers": {edits: []edit{finalizers("f")}, left: count + 1, atMost: 5},
		"children with children":   {grandchild: true, left: 0, atMost: 60},
	} {
		c := newCluster(t, loadFiles(t))
		c.must(add("a/top"))
		c.addMany(count, func(i int) *api.Resource { return edited(item(fmt.Sprint("a/x", i), ownedBy("a/top")), row.edits...) })
		if row.grandchild {
			c.addMany(count, func(i int) *api.Resource { return item(fmt.Sprint("b/x", i), ownedBy(fmt.Sprint("a/x", i))) })
		}

		transactions := 0
		c.deletions = &leader.Deletions{Store: observedStore{c.Store, func() { transactions++ }}}
		c.must(remove(c.get("a/top")))
		c.sweep()

		left := store.Resources.Count(c.Store.Root(), "")
		marked, err := store.Resources.CountBy(c.Store.Root(), store.ByField(kinds.FieldDeleting, "true"))
		if err != nil || left != row.left || marked != left || transactions > row.atMost {
			t.Errorf("%s: %d resources are left, %d are marked, after %d transactions: %v", name, left, marked, transactions, err)
		}
	}
}

func TestSmallDeletionOvertakesALargeOne(t *testing.T) {
	c := newCluster(t, loadFiles(t))
	c.must(add("a/large"), add("a/small"), add("b/only", ownedBy("a/small")))
	c.addMany(5*store.MaxOperations, func(i int) *api.Resource { return item(fmt.Sprint("b/x", i), ownedBy("a/large")) })
	c.must(remove(c.get("a/large")))

	hasOvertaken := false
	c.deletions = &leader.Deletions{Store: observedStore{c.Store, func() {
		small := c.get("a/small")
		if small != nil {
			c.must(remove(small))
		}
		hasOvertaken = hasOvertaken || (small == nil && store.Resources.Count(c.Store.Root(), "") > store.MaxOperations)
	}}}
	c.sweep()

	c.want("")
	if !hasOvertaken {
		t.Error("the small deletion has waited for the large one")
	}
}
