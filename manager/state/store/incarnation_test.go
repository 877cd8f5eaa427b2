package store_test

import (
	"testing"
	"time"

	"holdfast/manager/state/store"
)

func TestNextIncarnation(t *testing.T) {
	const backup = 41
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	first := store.NextIncarnation(now, backup)
	busy := first + 100_000 // revisions in its first second
	if second := store.NextIncarnation(now.Add(time.Second), backup); second <= busy || second >= 1<<53 {
		t.Errorf("the first restore has reached revision %d, and the second begins at %d", busy, second)
	}
	late := now.AddDate(-1, 0, 0)
	if a, b := store.NextIncarnation(late, busy), store.NextIncarnation(late.Add(time.Second), busy); a <= busy || a == b {
		t.Errorf("with a clock that is behind revision %d, incarnations begin at %d and %d", busy, a, b)
	}
}
