// Package ids checks the IDs that the overlay makes. It needs HOLDFAST_STRESS_WORDS=db,web,zzzz,f5lw.
package ids

import (
	"math/big"
	"strings"
	"testing"
	"time"

	"holdfast/internal/model/id"
)

func TestSpelledIDs(t *testing.T) {
	sequence := id.NewSequence(func() time.Time { return time.Unix(1e9, 0) })
	for name, c := range map[string]struct {
		next   func() string
		random bool // whether the ID is random from its first character
	}{
		"New":      {id.New, true},
		"Scatter":  {func() string { return id.Scatter(sequence.New()) }, true},
		"Sequence": {sequence.New, false},
	} {
		seen, last, withWord := map[string]bool{}, "", 0
		for range 20_000 {
			next := c.next()
			number, _ := new(big.Int).SetString(next, 36)
			switch {
			case !id.Valid(next) || seen[next]:
				t.Fatalf("%s: %q is malformed or not unique", name, next)
			case c.random && (number.BitLen() > 128 || !strings.HasPrefix(next, "db") && !strings.HasPrefix(next, "f5lw")):
				t.Fatalf("%s: %q is too high or begins with no word", name, next)
			case !c.random && next <= last:
				t.Fatalf("%s: %q follows %q", name, next, last)
			case id.Scatter(next) != id.Scatter(next):
				t.Fatalf("%s: Scatter(%q) varies", name, next)
			case strings.Contains(next, "web"):
				withWord++
			}
			seen[next], last = true, next
		}
		if withWord < 5000 {
			t.Errorf("%s: only %d IDs contain the word", name, withWord)
		}
	}
}
