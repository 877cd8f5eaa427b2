package indexes_test

import (
	"slices"
	"testing"

	"holdfast/manager/state/store/internal/indexes"
	"holdfast/manager/state/store/internal/records"
)

// A search finds exactly the objects with a value, whatever bytes that has, and keys sort like their values.
func TestKeysKeepValuesApart(t *testing.T) {
	values := []string{"", "\x00", "\x00\x00", "\x00a", "\x01", "\x01\x01", "\x02", "a", "a\x00", "a\x00b", "ab"}
	table, keys := records.NewTable("t", nil, nil, 0), indexes.New(1)
	var all []string
	for i, v := range values {
		all = append(all, indexes.Key(indexes.Value(0, v), string(rune('a'+i))))
	}
	if !slices.IsSorted(all) {
		t.Fatalf("the keys are not in the order of their values: %q", all)
	}
	keys.Fill(table, all)

	for i, v := range values {
		var found []string
		for key := range keys.From(table, indexes.Key(indexes.Value(0, v), "")) {
			found = append(found, string(indexes.IDIn(key)))
		}
		if want := []string{string(rune('a' + i))}; !slices.Equal(found, want) {
			t.Errorf("the value %q finds %q, want %q", v, found, want)
		}
	}
}
