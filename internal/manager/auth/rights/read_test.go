package rights

import (
	"slices"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/scope"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// However indexes narrow a selector, its list is the visible part of an admin's.
func TestSelectFindsWhatTheCallerSees(t *testing.T) {
	s := storetest.New(t)
	_, err := s.Update(t.Context(), func(tx *store.Tx) (err error) {
		for _, kind := range []string{"job", "Queue", "other"} {
			if _, err := store.Extensions.Create(tx, &api.Extension{Annotations: api.Annotations{Name: kind}}); err != nil {
				return err
			}
			for _, name := range []string{"a", "ab", "AB-1", "ab-2", "abc", "ac", "b/1", "b/2", "bb", "c"} {
				if _, err := store.Resources.Create(tx, &api.Resource{Kind: kind, Annotations: api.Annotations{Name: name}}); err != nil {
					return err
				}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}

	tx := s.Root()
	list := func(r *Rights, selector holdfast.Selector) []string {
		f, err := r.Select(store.Resources.AnyTable, "", &selector)
		if err != nil {
			t.Fatalf("%v: %v", selector, err)
		}
		ids, err := query.List{Filter: f}.IDs(tx)
		if err != nil {
			t.Fatal(err)
		}
		return ids
	}

	for _, granted := range [][]api.KindRight{
		{{Kind: "job", NamePrefix: "Ab"}},
		{{Kind: "job", NamePrefix: "ab-"}, {Kind: "job", NamePrefix: "b/", Write: true}, {Kind: "queue"}},
		{{Kind: "job", NamePrefix: "a"}, {Kind: "job", NamePrefix: "ab"}, {Kind: "queue", NamePrefix: "c"}},
	} {
		r := &Rights{scope: &api.ClientScope{Kinds: granted}}
		r.kinds = scope.Rights(r.scope, "jane")
		for _, where := range []string{"", ".kind=job", ".kind=JOB,.name!=abc", ".kind in (job,other,queue)"} {
			for _, prefixes := range [][]string{nil, {""}, {"a"}, {"AB-"}, {"ab-1"}, {"a", "b"}, {"c", "ab-2", "b/1", "ab-2"}} {
				selector := holdfast.Selector{Where: where, NamePrefixes: prefixes}
				want := slices.DeleteFunc(list(nil, selector), func(id string) bool { return !r.Sees(store.Resources.Get(tx, id)) })
				if got := list(r, selector); len(want) == 0 || !slices.Equal(got, want) {
					t.Errorf("%v with %v: got %v, want %v", selector, granted, got, want)
				}
			}
		}
	}

	if got := list(&Rights{scope: &api.ClientScope{}}, holdfast.Selector{}); len(got) > 0 {
		t.Errorf("a scope without rights gets %v", got)
	}
}
