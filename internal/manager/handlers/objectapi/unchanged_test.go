package objectapi_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/handlers/objectapi"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// overLists returns a transaction that has read the resources with some name prefixes at a revision.
func overLists(since uint64, prefixes ...string) *holdfast.TxnRequest {
	r := &holdfast.TxnRequest{Operations: []*holdfast.Operation{create(resource("item", "report", "1"))}}
	for _, prefix := range prefixes {
		u := &holdfast.Unchanged{Selector: holdfast.Selector{Where: ".kind=item", NamePrefixes: []string{prefix}}, Since: since}
		r.Preconditions = append(r.Preconditions, &holdfast.Precondition{Kind: resources, Test: &holdfast.Precondition_Unchanged{Unchanged: u}})
	}
	return r
}

func (f *fixture) addMany(prefix string, n int) {
	f.write(func(tx *store.Tx) error {
		for i := range n {
			if _, err := store.Resources.Create(tx, resource("item", fmt.Sprint(prefix, i), "1")); err != nil {
				return err
			}
		}
		return nil
	})
}

// hooked calls a function before each write takes the write lock.
type hooked struct {
	*store.MemoryStore
	before func()
}

func (h hooked) Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error) {
	h.before()
	return h.MemoryStore.Update(ctx, fn)
}

func TestUnchangedAfterManyChanges(t *testing.T) {
	for name, c := range map[string]struct {
		early, late string // prefixes of resources that are created before the request, and just before it takes the lock
		want        string
	}{
		"other changes": {"x/", "y/", ""}, "an early change": {"b/", "y/", "preconditions[1]"}, "a late change": {"x/", "c/", "preconditions[2]"},
	} {
		t.Run(name, func(t *testing.T) {
			f := withKinds(t, "item")
			f.addMany("a/", 1)
			since := f.store.Root().Revision()
			f.addMany(c.early, 1)
			f.addMany("import/", 500)
			s := objectapi.New(hooked{f.store, func() { f.addMany(c.late, 1) }}, reader{f.store}, files(t))
			_, err := s.Txn(t.Context(), overLists(since, "a/", "b/", "c/"))
			if (err == nil) != (c.want == "") || err != nil && !(errkind.Is(err, errkind.OutOfSequence) && strings.Contains(err.Error(), c.want)) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}

// If the history is gone when the transaction takes the lock, it can only succeed if it reads none of the history there.
func TestUnchangedReadsNoHistoryUnderTheLock(t *testing.T) {
	f := withKinds(t, "item")
	since := f.store.Root().Revision()
	f.addMany("import/", 500)
	compact := func() {
		if _, err := f.store.Compact(t.Context(), 0); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := objectapi.New(hooked{f.store, compact}, reader{f.store}, files(t)).Txn(t.Context(), overLists(since, "a/")); err != nil {
		t.Error(err)
	}
}

func TestRepeatedTransactionIgnoresItsOwnChange(t *testing.T) {
	f := withKinds(t, "item")
	request := overLists(f.store.Root().Revision(), "report")
	ctx := state.WithRequest(t.Context(), state.Request{ID: "1.0123456789abcdef", Digest: []byte{1}})
	var first *api.Resource
	for i := range 2 {
		reply, err := f.Txn(ctx, request)
		if err != nil || first != nil && reply.Objects[0].GetResource().ID != first.ID {
			t.Fatalf("attempt %d: %v, %v", i, reply, err)
		}
		first = reply.Objects[0].GetResource()
		f.addMany(fmt.Sprintf("import%d/", i), 500)
	}
}
