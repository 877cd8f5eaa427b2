package week

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"holdfast/test/testcluster"
)

// play takes steps until one fails. It returns the failure, or "", and the transcript.
func play(t *testing.T, s setting, steps []step) (failure, transcript string) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, s)
		w.begin()
		for _, one := range steps {
			w.take(one)
			w.Locked(func() { failure, transcript = w.failure, strings.Join(w.transcript, "\n") })
			if failure != "" {
				return
			}
		}
	})
	return failure, transcript
}

// shrink leaves out steps for as long as the rest still fails. It returns the last failure with its transcript.
func shrink(t *testing.T, s setting, steps []step, failure, transcript string) string {
	for i := len(steps) - 1; i >= 0; i-- {
		fewer := slices.Delete(slices.Clone(steps), i, i+1)
		if f, text := play(t, s, fewer); f != "" {
			steps, failure, transcript = fewer, f, text
		}
	}
	return fmt.Sprintf("%s\n%+v\n%s", failure, s, transcript)
}

func TestWeek(t *testing.T) {
	first, last := seeds(t)
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			s, steps := draw(seed)
			if failure, transcript := play(t, s, steps); failure != "" {
				t.Error(shrink(t, s, steps, failure, transcript))
			}
		})
	}
}

// seeds returns the range of seeds to run.
func seeds(t *testing.T) (first, last uint64) {
	text := os.Getenv("HOLDFAST_WEEK")
	switch {
	case text == "" && testcluster.Soak(t) > 0:
		return 0, 1999
	case text == "":
		return 0, 15
	}
	from, to, _ := strings.Cut(text, "-")
	first, errFirst := strconv.ParseUint(from, 10, 64)
	last, errLast := strconv.ParseUint(cmp.Or(to, from), 10, 64)
	if err := errors.Join(errFirst, errLast); err != nil {
		t.Fatalf("HOLDFAST_WEEK must be a seed or a range such as 0-99: %v", err)
	}
	return first, last
}
