package page

import (
	"testing"

	"holdfast/errkind"
)

// A request ID whose result was forgotten must not look new.
func TestAttemptsAreBounded(t *testing.T) {
	var all attempts
	find := func(id uint64, confirms bool) error {
		_, err := all.find(id, confirms)
		return err
	}

	for id := uint64(1); id <= 3*maxAttempts; id++ {
		all.issue()
		if err := find(id, id > 2*maxAttempts || id == 1); err != nil {
			t.Fatal(err)
		}
		if isKept := all.byID[1] != nil; isKept != (id < 3*maxAttempts) {
			t.Fatalf("after request %d, the first result is kept: %v", id, isKept)
		}
	}

	if len(all.byID) != maxAttempts {
		t.Errorf("%d attempts are remembered", len(all.byID))
	}
	if err := find(1, true); !errkind.Is(err, errkind.Refused) {
		t.Errorf("the forgotten ID: %v", err)
	}
	if err := find(2, false); err != nil {
		t.Errorf("a preview that is newer than the forgotten one: %v", err)
	}
}
