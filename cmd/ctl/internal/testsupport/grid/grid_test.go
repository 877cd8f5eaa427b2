package grid

import (
	"flag"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

var (
	patterns = flag.String("stories", "", "play only the stories with these names, separated by spaces; a part may be * or a list with commas")
	random   = flag.Int("random", 0, "play only this many random stories")
	seed     = flag.Uint64("seed", 0, "the seed of the random stories; 0 is the time")
	record   = flag.Bool("record", false, "write the outcomes of the sample, and add stories for the pairs of values that it lacks")
)

// soakStories is how many random stories make soak plays.
const soakStories = 10_000

// tally counts stories by the causes of their violations.
type tally struct {
	mu      sync.Mutex
	stories map[string]map[story]bool
}

// newTally returns a tally that is logged when the test ends.
func newTally(t *testing.T) *tally {
	counts := &tally{stories: map[string]map[story]bool{}}
	t.Cleanup(func() {
		for _, name := range slices.Sorted(maps.Keys(counts.stories)) {
			t.Logf("%6d %s", len(counts.stories[name]), name)
		}
	})
	return counts
}

func (counts *tally) add(s story, names ...string) {
	counts.mu.Lock()
	defer counts.mu.Unlock()

	for _, name := range names {
		if counts.stories[name] == nil {
			counts.stories[name] = map[story]bool{}
		}
		counts.stories[name][s] = true
	}
}

// check plays and judges a story. It returns the run, and the names of the excuses and known faults that it needs.
func check(t *testing.T, s story, counts *tally) (r *run, names []string) {
	t.Helper()
	r = play(t, s)

	causes := slices.Concat(excuses(), knownFaults())
	var unexplained []violation
	for _, v := range r.judge() {
		if i := slices.IndexFunc(causes, func(c cause) bool { return c.covers(v) }); i >= 0 {
			names = append(names, causes[i].name)
		} else {
			unexplained = append(unexplained, v)
		}
	}
	if len(unexplained) > 0 {
		t.Errorf("story %s is wrong: %v\n%s", s, unexplained, r.timeline())
	}

	counts.add(s, "stories in all")
	counts.add(s, names...)
	slices.Sort(names)
	return r, slices.Compact(names)
}

// each runs a test for each story, several at a time.
func each(t *testing.T, all []story, test func(*testing.T, story)) {
	t.Run("story", func(t *testing.T) {
		for _, s := range all {
			t.Run(s.String(), func(t *testing.T) {
				t.Parallel()
				test(t, s)
			})
		}
	})
}

func named(t *testing.T, patterns []string) (all []story) {
	t.Helper()
	for _, pattern := range patterns {
		found, err := matching(pattern)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, found...)
	}
	return all
}

// TestStories plays the stories that the flags ask for. Without flags, it plays the regressions, or in a soak random stories.
func TestStories(t *testing.T) {
	var all []story
	switch {
	case *patterns != "":
		all = named(t, strings.Fields(*patterns))
	case *random > 0:
		all = draw(t, *random)
	case testcluster.Soak(t) > 0:
		all = draw(t, soakStories)
	default:
		all = named(t, regressions())
	}

	counts := newTally(t)
	each(t, all, func(t *testing.T, s story) {
		if r, causes := check(t, s, counts); *patterns != "" && !t.Failed() {
			t.Logf("story %s ends with %s %v\n%s", s, r.outcome(), causes, r.timeline())
		}
	})
}

// draw returns different random stories.
func draw(t *testing.T, n int) (all []story) {
	from := *seed
	if from == 0 {
		from = uint64(time.Now().Unix())
	}
	t.Logf("-seed %d", from)

	r, values := rand.New(rand.NewPCG(from, 0)), axes()
	for isDrawn := map[story]bool{}; len(all) < n; {
		if s := (story{}).complete(r, values); !isDrawn[s] {
			isDrawn[s] = true
			all = append(all, s)
		}
	}
	return all
}

// TestRecordedOutcomes plays the sample, and compares its outcomes with the recorded ones.
func TestRecordedOutcomes(t *testing.T) {
	if *patterns != "" || *random > 0 {
		prereq.Optional(t, "the flags ask for other stories")
	}

	recorded := readSample(t)
	if *record {
		recorded.rewrite(t)
		return
	}
	if missing := recorded.missingPairs(); len(missing) > 0 {
		t.Errorf("the sample lacks %d pairs of values, such as %s; run the test with -record", len(missing), missing[0])
	}

	counts := newTally(t)
	each(t, recorded.stories(), func(t *testing.T, s story) {
		if others, isSame := recorded.replay(t, s, playsToCompare, counts); !isSame {
			t.Errorf("the outcome has changed; if it is better, run the test with -record\nwas: %s\nnow: %s", recorded[s], others[0])
		}
	})

	for _, fault := range knownFaults() {
		if !slices.ContainsFunc(recorded.stories(), func(s story) bool { return strings.Contains(recorded[s], fault.name) }) {
			t.Errorf("no story shows %q any more; remove it from the known faults", fault.name)
		}
	}
}
