package page

import (
	"testing"

	"holdfast/api/holdfast"
)

func TestOutcomeOfRelease(t *testing.T) {
	for want, r := range map[state]*holdfast.Release{
		{bad, "failed"}:          {Status: "failed", Failure: "exit", NeverPromoted: true},
		{idle, "aborted"}:        {Status: "superseded", Aborted: true},
		{idle, "never promoted"}: {Status: "superseded", NeverPromoted: true},
		{idle, "superseded"}:     {Status: "superseded"},
		{busy, "pending"}:        {Status: "pending"},
		{good, "deployed"}:       {Status: "deployed"},
		{idle, ""}:               nil,
	} {
		if got := outcomeOf(r); got != want {
			t.Errorf("%v is shown as %v, want %v", r, got, want)
		}
	}
}

func TestCanAbort(t *testing.T) {
	type releases = []*holdfast.Release
	sound, waiting := &holdfast.Release{Status: "superseded"}, &holdfast.Release{Status: pending}
	for name, c := range map[string]struct {
		releases releases
		want     bool
	}{
		"no release":         {},
		"the first release":  {releases: releases{waiting}},
		"nothing pending":    {releases: releases{sound, {Status: "deployed"}}},
		"an abort under way": {releases: releases{sound, {Aborted: true}, {Status: pending, RollbackOf: 1}}},
		"a pending release":  {releases{sound, waiting}, true},
	} {
		if got := canAbort(c.releases); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
