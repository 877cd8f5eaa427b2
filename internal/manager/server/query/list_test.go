package query_test

import (
	"fmt"
	"runtime"
	"slices"
	"testing"
	"weak"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/server/query"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

func TestSortedListHoldsFewObjects(t *testing.T) {
	const count = 30
	s := storetest.New(t)
	var want []string
	for i := range count {
		r := &api.Resource{Annotations: api.Annotations{Name: fmt.Sprintf("r%02d", i)}, Payload: &types.Any{Value: make([]byte, 1_000_000)}}
		if _, err := s.Update(t.Context(), func(tx *store.Tx) error { _, err := store.Resources.Create(tx, r); return err }); err != nil {
			t.Fatal(err)
		}
		want = slices.Insert(want, 0, r.Annotations.Name)
	}
	var decoded []weak.Pointer[api.Resource]
	filter := query.Filter{Table: store.Resources.AnyTable, Keep: func(o state.Object) bool {
		decoded = append(decoded, weak.Make(o.(*api.Resource)))
		return true
	}}
	s.DropDecoded()
	all, total, err := query.List{Filter: filter, Sort: holdfast.Sort_SORT_NAME, Descending: true}.Stream(s.Root(), 0)
	if err != nil {
		t.Fatal(err)
	}
	runtime.GC()
	held := slices.DeleteFunc(decoded, func(p weak.Pointer[api.Resource]) bool { return p.Value() == nil })
	var got []string
	for o := range all {
		got = append(got, o.Annotated().Name)
	}
	if len(held) > 8 || total != count || !slices.Equal(got, want) {
		t.Errorf("it holds %d of %d objects, and yields %v", len(held), total, got)
	}
}
