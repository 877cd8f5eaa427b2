package ca_test

import (
	"slices"
	"testing"
	"time"

	"holdfast/internal/ca"
)

func TestCheckDescent(t *testing.T) {
	newRoot := func(parent *ca.Root) *ca.Root {
		r, err := ca.NewRoot(time.Now())
		if err == nil && parent != nil {
			err = parent.CrossSign(r)
		}
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	first := newRoot(nil)
	second := newRoot(first)
	third, sibling, foreign := newRoot(second), newRoot(first), newRoot(newRoot(nil))
	for name, c := range map[string]struct {
		root, lineage []byte
		trusted       *ca.Root
		ok            bool
	}{
		"the same":             {first.Certificate, nil, first, true},
		"the next":             {second.Certificate, second.Cross, first, true},
		"two later":            {third.Certificate, third.Cross, first, true},
		"from the middle":      {third.Certificate, third.Cross, second, true},
		"a link is missing":    {third.Certificate, ca.Newest(third.Cross, 1), first, false},
		"an earlier one":       {first.Certificate, second.Cross, second, false},
		"a sibling":            {sibling.Certificate, sibling.Cross, second, false},
		"a foreign one":        {foreign.Certificate, foreign.Cross, first, false},
		"with a stolen proof":  {foreign.Certificate, third.Cross, first, false},
		"behind a trusted one": {slices.Concat(first.Certificate, foreign.Certificate), nil, first, false},
		"nonsense":             {[]byte("x"), []byte("x"), first, false},
	} {
		if err := ca.CheckDescent(c.root, c.lineage, c.trusted.Certificate); (err == nil) != c.ok {
			t.Errorf("%s: %v", name, err)
		}
	}
}
