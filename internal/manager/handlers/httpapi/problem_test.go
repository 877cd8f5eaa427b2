package httpapi

import (
	"testing"

	"holdfast/errkind"
	"holdfast/internal/wire"
)

// These errors are hard to cause in a real manager. Clients decide by their status whether to try again.
func TestStatuses(t *testing.T) {
	for name, c := range map[string]struct {
		err    *errkind.Error
		isRead bool
		want   int
	}{
		"a forgotten key":       {wire.ForgottenID(1, 2, 3), false, 410},
		"an unknown outcome":    {errkind.New(errkind.UnknownOutcome, ""), false, 504},
		"no leader":             {errkind.New(errkind.NoLeader, ""), false, 503},
		"a quota":               {&errkind.Error{Kind: errkind.Limit, Max: "1 byte"}, false, 413},
		"no memory for a write": {errkind.New(errkind.Limit, ""), false, 429},
		"too many watchers":     {&errkind.Error{Kind: errkind.Limit, Max: "1"}, true, 429},
		"a long selector":       {&errkind.Error{Kind: errkind.Limit, Field: "selector.where", Max: "1"}, true, 400},
		"a fault":               {errkind.New(errkind.Internal, ""), true, 500},
	} {
		if got := statusOf(c.err, c.isRead); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
