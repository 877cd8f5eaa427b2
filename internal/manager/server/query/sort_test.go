package query

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSortRuns(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for round := range 2000 {
		var all []int
		length, step := 1+r.IntN(40), 1+r.IntN(2) // with a step of 2, the runs overlap
		runs := r.IntN(8)
		if round%100 == 0 {
			runs = r.IntN(4 * maxMergedRuns)
		}
		for _, run := range r.Perm(runs) {
			for i := range length {
				all = append(all, run*length+i*step)
			}
		}
		want := slices.Sorted(slices.Values(all))
		if got := sortRuns(slices.Clone(all), cmp.Compare[int]); !slices.Equal(got, want) {
			t.Fatalf("%v was sorted to %v", all, got)
		}
	}
}
