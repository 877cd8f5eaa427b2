package ownership_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/ownership"
	"holdfast/manager/state/store"
)

// withTrees adds a living tree, a tree that is being deleted, a chain of the maximum length, and a few single resources.
func (c *cluster) withTrees() *cluster {
	c.must(
		add("a/top"), add("b/child", ownedBy("a/top")),
		add("a/going", finalizers("cloud")), add("b/below", ownedBy("a/going")),
		add("a/free"), add("b/free"), add("a/lease", withTTL), add("a/final", finalizers("cloud")),
		add("a/twin"), add("a/link1"),
	)
	for i := 2; i <= ownership.MaxChain; i++ {
		c.must(add(fmt.Sprint("a/link", i), ownedBy(fmt.Sprint("a/link", i-1))))
	}
	c.must(remove(c.get("a/going")))
	c.write(func(tx *store.Tx) error { // early releases accepted this
		_, err := store.Resources.Create(tx, item("A/twin"))
		return err
	})
	return c
}

func numbered(n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprint("example.com/f", i))
	}
	return names
}

func TestRefusals(t *testing.T) {
	c := newCluster(t, loadFiles(t)).withTrees()
	admin, older, scoped := client{}, client{isOlder: true}, client{writes: "b"}
	top, child, free, going, below := c.get("a/top"), c.get("b/child"), c.get("b/free"), c.get("a/going"), c.get("b/below")
	marked := func(r *api.Resource) { r.DeletedAt = &types.Timestamp{Seconds: 1} }
	unmarked := func(r *api.Resource) { r.DeletedAt = nil }
	inSession := func(r *api.Resource) { r.SessionID = c.get("a/lease").ID }
	beforeMark := func(r *api.Resource) {
		r.Meta.Version.Index, r.DeletedAt, r.Finalizers = r.Meta.CreatedVersion.Index, nil, nil
	}

	for _, row := range []struct {
		name      string
		who       client
		operation *holdfast.Operation
		kind      errkind.Kind
		text      string
	}{
		{"owner without a kind", admin, add("b/x", ownedBy("top")), errkind.Invalid, "KIND/NAME"},
		{"empty finalizer", admin, add("b/x", finalizers("")), errkind.Invalid, "finalizers[0]"},
		{"repeated finalizer", admin, add("b/x", finalizers("f", "f")), errkind.Invalid, "repeats"},
		{"too many finalizers", admin, add("b/x", finalizers(numbered(17)...)), errkind.Invalid, "at most 16"},

		{"missing owner", admin, add("b/x", ownedBy("b/top")), errkind.Refused, "does not exist"},
		{"ambiguous owner", admin, add("b/x", ownedBy("a/twin")), errkind.Refused, "ambiguous"},
		{"marked owner", admin, add("b/x", ownedBy("a/going")), errkind.Refused, "is being deleted"},
		{"marked ancestor", admin, add("b/x", ownedBy("b/below")), errkind.Refused, "with one of its owners"},
		{"leaving a marked owner", admin, update(below, ownedBy("")), errkind.Refused, "is being deleted"},
		{"owner for a marked resource", admin, update(going, ownedBy("a/top")), errkind.Refused, "is being deleted"},
		{"owning itself", admin, update(free, ownedBy("B/Free")), errkind.Refused, "itself"},
		{"cycle", admin, update(top, ownedBy("b/child")), errkind.Refused, "with children"},
		{"chain of nine", admin, add("b/x", ownedBy("a/link8")), errkind.Refused, "at most 8"},

		{"setting the mark", admin, update(free, marked), errkind.Refused, "only by the managers"},
		{"clearing the mark", admin, update(going, unmarked), errkind.Refused, "is being deleted"},
		{"adding children", admin, add("b/x", finalizers("children")), errkind.Refused, "only the managers"},
		{"releasing children", admin, update(going, finalizers("cloud")), errkind.Refused, "only the managers"},
		{"finalizer after the mark", admin, update(going, finalizers("children", "late")), errkind.Refused, "cannot add late"},
		{"update from before the mark", admin, update(going, beforeMark), errkind.OutOfSequence, ""},
		{"name of a marked resource", admin, add("a/going"), errkind.Exists, ""},

		{"expiring owner", admin, add("b/x", ownedBy("a/lease")), errkind.Refused, "cannot have children"},
		{"time to live for an owner", admin, update(top, withTTL), errkind.Refused, "has children"},
		{"session for an owner", admin, update(top, inSession), errkind.Refused, "has children"},
		{"finalizer with a time to live", admin, add("b/x", withTTL, finalizers("f")), errkind.Refused, "cannot have finalizers"},

		{"purge of an owner", admin, purge(top), errkind.Refused, "has children"},
		{"purge with a finalizer", admin, purge(c.get("a/final")), errkind.Refused, "has finalizers (cloud)"},
		{"restore of a marked resource", admin, restore(going, 1), errkind.Refused, "is being deleted"},

		{"older client removes an owner", older, remove(top), errkind.Refused, "has children"},
		{"older client removes a marked resource", older, remove(going), errkind.Refused, "is being deleted"},
		{"older client sets an owner", older, add("b/x", ownedBy("a/top")), errkind.Refused, "holdfast-format"},

		{"owner outside of the scope", scoped, add("b/x", ownedBy("a/top")), errkind.NotAllowed, "write the owner a/top"},
		{"missing owner outside of the scope", scoped, update(free, ownedBy("a/none")), errkind.NotAllowed, "write the owner a/none"},
		{"leaving an owner outside of the scope", scoped, update(child, ownedBy("")), errkind.NotAllowed, "write the owner a/top"},
	} {
		before := c.Store.Root().Revision()
		_, err := c.txn(row.who, row.operation)
		if !errkind.Is(err, row.kind) || !strings.Contains(err.Error()+errkind.Hint(err), row.text) || c.Store.Root().Revision() != before {
			t.Errorf("%s: got %v, want %v with %q", row.name, err, row.kind, row.text)
		}
	}
}

func TestOwnersCountTowardsTheQuota(t *testing.T) {
	c := newCluster(t, loadFiles(t))
	c.must(add("a/top"), add("b/x"))
	before := store.ResourceBytes(c.Store.Root())

	c.must(update(c.get("b/x"), ownedBy("a/top"), finalizers("cloud")))
	c.must(remove(c.get("a/top")))
	if got, want := store.ResourceBytes(c.Store.Root())-before, uint64(len("a/top")+len("cloud")); got != want {
		t.Errorf("the resources have grown by %d bytes, want %d", got, want)
	}
}
