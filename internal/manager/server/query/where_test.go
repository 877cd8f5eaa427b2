package query_test

import (
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/server/query"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// A selector finds an object by a name exactly if a lookup does. Watches and preconditions test objects as Count does here.
func TestSelectorsAgreeWithLookupsByName(t *testing.T) {
	s := storetest.New(t)
	if _, err := s.Update(t.Context(), func(tx *store.Tx) error {
		_, err := store.Configs.Create(tx, &api.Config{Spec: api.ConfigSpec{Annotations: api.Annotations{Name: "Door"}, Data: []byte("x")}})
		return err
	}); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"Door", "door", "DOOR", "doo"} {
		named, err := store.Configs.FindAll(s.Root(), store.ByName(name))
		if err != nil {
			t.Fatal(err)
		}
		found := len(named)
		for where, want := range map[string]int{".name=N": found, ".name in (N,x)": found, ".name!=N": 1 - found, ".name notin (N)": 1 - found} {
			where = strings.ReplaceAll(where, "N", name)
			f, err := query.Select(store.Configs.AnyTable, "selector", &holdfast.Selector{Where: where})
			if err != nil {
				t.Fatal(err)
			}
			if got, err := (query.List{Filter: f}).Count(s.Root()); err != nil || int(got) != want {
				t.Errorf("%s selects %d objects, want %d: %v", where, got, want, err)
			}
		}
	}
}
