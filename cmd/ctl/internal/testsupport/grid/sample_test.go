package grid

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
)

const (
	sampleFile = "testdata/outcomes.txt"
	heading    = "# story: exit codes and [containers] of the first change | the second action | the recovery | the good file ! causes\n"
	racy       = "depends on a race"

	// A new outcome is recorded if a story has it twice. A comparison fails only if many plays miss the recorded one.
	playsToRecord, playsToCompare = 2, 12
)

// sample has the recorded outcome of each of its stories.
type sample map[story]string

func readSample(t *testing.T) sample {
	text, err := os.ReadFile(sampleFile)
	if err != nil {
		t.Fatal(err)
	}

	recorded := sample{}
	for line := range strings.Lines(strings.TrimPrefix(string(text), heading)) {
		name, outcome, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": ")
		recorded[named(t, []string{name})[0]] = outcome
	}
	return recorded
}

func (recorded sample) stories() []story {
	return slices.SortedFunc(maps.Keys(recorded), func(a, b story) int { return cmp.Compare(a.String(), b.String()) })
}

// replay plays a story until it has its recorded outcome, and returns the other outcomes. A race may be too rare to show when the sample
// is recorded, so one other outcome proves no change. Every play is judged.
func (recorded sample) replay(t *testing.T, s story, plays int, counts *tally) (others []string, isSame bool) {
	for range plays {
		r, causes := check(t, s, counts)
		outcome := strings.Join(append([]string{r.outcome()}, causes...), " ! ")
		if recorded[s] == racy || recorded[s] == outcome {
			return others, true
		}

		others = append(others, outcome)
		if t.Failed() {
			break
		}
	}
	return slices.Compact(others), false
}

// rewrite completes the sample, and records its present outcomes. A story that was right and is wrong now keeps its line.
func (recorded sample) rewrite(t *testing.T) {
	for _, s := range named(t, regressions()) {
		if _, has := recorded[s]; !has {
			recorded[s] = ""
		}
	}
	recorded.coverPairs()

	var mu sync.Mutex
	next, counts := maps.Clone(recorded), newTally(t)
	each(t, recorded.stories(), func(t *testing.T, s story) {
		others, isSame := recorded.replay(t, s, playsToRecord, counts)
		if wasRight := recorded[s] != "" && !hasKnownFault(recorded[s]); wasRight && slices.ContainsFunc(others, hasKnownFault) {
			t.Errorf("the story was right, and is wrong now: %s", others)
		}

		mu.Lock()
		defer mu.Unlock()
		switch {
		case len(others) == 0, t.Failed():
		case isSame || len(others) > 1:
			next[s] = racy
		default:
			next[s] = others[0]
		}
	})

	text := []byte(heading)
	for _, s := range next.stories() {
		text = fmt.Appendf(text, "%s: %s\n", s, next[s])
	}
	if err := os.WriteFile(sampleFile, text, 0o600); err != nil {
		t.Fatal(err)
	}
}

func hasKnownFault(outcome string) bool { return strings.Contains(outcome, " ! fault: ") }

// pairs returns each pair of a story's values, as a story in which the other values are empty.
func (s story) pairs() (all []story) {
	values := s.values()
	for i := range values {
		for j := range i {
			all = append(all, pair(i, values[i], j, values[j]))
		}
	}
	return all
}

func pair(i int, first string, j int, second string) story {
	values := story{}.values()
	values[i], values[j] = first, second
	return storyOf(values)
}

// missingPairs returns the valid pairs of values that occur in no story of the sample.
func (recorded sample) missingPairs() (missing []story) {
	occurs := map[story]bool{}
	for s := range recorded {
		for _, p := range s.pairs() {
			occurs[p] = true
		}
	}

	values := axes()
	for i := range values {
		for j := range i {
			for _, first := range values[i] {
				for _, second := range values[j] {
					if p := pair(i, first, j, second); p.isValid() && !occurs[p] {
						missing = append(missing, p)
					}
				}
			}
		}
	}
	return missing
}

// coverPairs adds stories until no pair is missing. Each is the one among some random candidates that has the most missing pairs.
func (recorded sample) coverPairs() {
	const candidates = 300

	missing := recorded.missingPairs()
	isMissing := map[story]bool{}
	for _, p := range missing {
		isMissing[p] = true
	}
	gain := func(s story) int { return len(where(s.pairs(), func(p story) bool { return isMissing[p] })) }

	r, values := rand.New(rand.NewPCG(1, 0)), axes()
	for _, p := range missing {
		if !isMissing[p] {
			continue
		}

		best := p.complete(r, values)
		for range candidates {
			if s := p.complete(r, values); gain(s) > gain(best) {
				best = s
			}
		}

		recorded[best] = ""
		for _, p := range best.pairs() {
			delete(isMissing, p)
		}
	}
}
