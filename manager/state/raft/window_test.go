package raft

import (
	"slices"
	"testing"
	"time"
)

func TestWindow(t *testing.T) {
	const ms = time.Millisecond
	times := func(n int, took time.Duration) []time.Duration { return slices.Repeat([]time.Duration{took}, n) }
	for name, c := range map[string]struct {
		commits []time.Duration
		forget  bool // after the first commit
		bytes   int
		want    int
	}{
		"nothing is known":             {want: maxProposed},
		"an idle cluster":              {commits: times(50, ms), want: maxProposed},
		"a long round trip":            {commits: slices.Concat(times(1, 21*ms), times(50, 35*ms)), want: maxProposed},
		"busy processors":              {commits: slices.Concat(times(1, ms), times(50, 5*ms)), want: 1},
		"somewhat busy processors":     {commits: slices.Concat(times(1, 2*ms), times(50, 5*ms)), want: 2},
		"large entries":                {commits: slices.Concat(times(1, ms), times(50, 5*ms)), bytes: largeEntry, want: maxProposed},
		"the load has ended":           {commits: slices.Concat(times(1, ms), times(50, 5*ms), times(15, ms)), want: maxProposed},
		"one stall":                    {commits: slices.Concat(times(50, 20*ms), times(1, 5*time.Second)), want: maxProposed},
		"the near follower has failed": {commits: slices.Concat(times(1, ms), times(50, 20*ms)), forget: true, want: maxProposed},
		"the route has become longer":  {commits: slices.Concat(times(1, ms), times(2100, 20*ms)), want: maxProposed},
	} {
		var w window
		var now time.Duration
		for i, took := range c.commits {
			w.proposed(now, 1)
			now += took
			w.committed(now)
			if i == 0 && c.forget {
				w.forget()
			}
		}
		for w.hasRoom() {
			w.proposed(now, c.bytes)
		}
		if got := len(w.inFlight); got != c.want {
			t.Errorf("%s: %d entries in flight, want %d", name, got, c.want)
		}
	}
}
