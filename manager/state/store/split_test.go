package store_test

import (
	"fmt"
	"testing"

	"holdfast/errkind"
	"holdfast/manager/state/store"
)

func TestAll(t *testing.T) {
	const limit = 10 // of the sum of a part
	for name, c := range map[string]struct {
		items          []int
		weighed, skips bool
		want           string
	}{
		"parts of the most":     {[]int{1, 1, 1, 1, 1}, false, false, "[1 1 1 1][1]<nil>"},
		"weights":               {[]int{3, 0, 2, 2}, true, false, "[3 0][2 2]<nil>"},
		"halves":                {[]int{5, 5, 5, 5}, false, false, "[5 5][5 5]<nil>"},
		"one is too large":      {[]int{1, 11, 1}, false, false, "[1]too large"},
		"and is left out":       {[]int{1, 11, 1, 1}, false, true, "[1]!11[1 1]<nil>"},
		"nothing is to be done": {nil, false, false, "<nil>"},
	} {
		got := ""
		w := store.Splitter[int]{Most: 4, Write: func(part []int) error {
			sum := 0
			for _, n := range part {
				sum += n
			}
			if sum > limit {
				return errkind.New(errkind.Limit, "too large")
			}
			got += fmt.Sprint(part)
			return nil
		}}
		if c.weighed {
			w.Weight = func(n int) int { return n }
		}
		if c.skips {
			w.TooLarge = func(n int, _ error) error { got += fmt.Sprint("!", n); return nil }
		}
		if err := w.All(c.items); got+fmt.Sprint(err) != c.want {
			t.Errorf("%s: got %s%v, want %s", name, got, err, c.want)
		}
	}
}
