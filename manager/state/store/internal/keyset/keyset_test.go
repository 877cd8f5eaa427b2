package keyset_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"holdfast/manager/state/store/internal/keyset"
)

func keysFrom(s keyset.Set, first string) (keys []string) {
	for key := range s.From(first) {
		keys = append(keys, string(key))
	}
	return keys
}

// randomKey returns keys that share prefixes or are prefixes of each other. A few are empty, or larger than a leaf.
func randomKey(r *rand.Rand) string {
	switch r.IntN(100) {
	case 0:
		return ""
	case 1:
		return fmt.Sprint(r.IntN(3), strings.Repeat("long", 50*r.IntN(8)), r.IntN(3))
	}
	return fmt.Sprintf("%d\x00%s\xff", r.IntN(3), strings.Repeat(fmt.Sprint(r.IntN(400)), 8))[:3+r.IntN(9)]
}

// The set behaves like a map while it grows and shrinks, and its earlier versions do not change.
func TestSetMatchesAMap(t *testing.T) {
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 0))
		var sets []keyset.Set
		var wanted [][]string
		set, model := keyset.Set{}, map[string]bool{}
		for step := range 120 {
			edits := make([]keyset.Edit, r.IntN(1<<r.IntN(12)))
			for i := range edits {
				shrinks := step/20%2 == 1
				edits[i] = keyset.Edit{Key: randomKey(r), Remove: shrinks != (r.IntN(20) == 0)}
				if delete(model, edits[i].Key); !edits[i].Remove {
					model[edits[i].Key] = true
				}
			}
			set = set.With(edits)
			sets, wanted = append(sets, set), append(wanted, slices.Sorted(maps.Keys(model)))
		}
		for step, set := range sets {
			all, first, end := wanted[step], randomKey(r), randomKey(r)
			from, _ := slices.BinarySearch(all, first)
			to, _ := slices.BinarySearch(all, end)
			if got := keysFrom(set, ""); !slices.Equal(got, all) {
				t.Fatalf("seed %d, step %d: the set has\n%q\nwant\n%q", seed, step, got, all)
			}
			if got := keysFrom(set, first); !slices.Equal(got, all[from:]) {
				t.Fatalf("seed %d, step %d: From(%q) yields %d keys, want %d", seed, step, first, len(got), len(all)-from)
			}
			var below []string
			for key := range set.Below(end) {
				below = append(below, string(key))
			}
			if slices.Reverse(below); !slices.Equal(below, all[:to]) {
				t.Fatalf("seed %d, step %d: Below(%q) yields %d keys, want %d", seed, step, end, len(below), to)
			}
			if got := set.Count(first, end); got != max(0, to-from) {
				t.Fatalf("seed %d, step %d: Count(%q, %q) = %d, want %d", seed, step, first, end, got, max(0, to-from))
			}
		}
	}
}

func TestSetCanBeEmptiedAndRefilled(t *testing.T) {
	edits := func(remove bool) (all []keyset.Edit) {
		for i := range 1000 {
			all = append(all, keyset.Edit{Key: fmt.Sprint(i), Remove: remove})
		}
		return all
	}
	empty := keyset.Set{}.With(edits(false)).With(edits(true))
	if keys := keysFrom(empty, ""); len(keys) > 0 {
		t.Errorf("the emptied set has %q", keys)
	}
	if n := empty.With(edits(false)).Count("", "a"); n != 1000 {
		t.Errorf("the refilled set has %d keys, want 1000", n)
	}
}
