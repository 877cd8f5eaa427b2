package main

import "testing"

func TestGCPercent(t *testing.T) {
	for _, c := range []struct{ live, loading, serving int }{
		{0, 20, 400},
		{32 << 20, 20, 100},
		{256 << 20, 20, 50},
		{4 << 30, 50, 50},
	} {
		if got := gcPercent(uint64(c.live), false); got != c.loading {
			t.Errorf("loading, %d MiB are live: %d %%, want %d %%", c.live>>20, got, c.loading)
		}
		if got := gcPercent(uint64(c.live), true); got != c.serving {
			t.Errorf("serving, %d MiB are live: %d %%, want %d %%", c.live>>20, got, c.serving)
		}
	}
}

func TestMemoryIsReturnedOnceAfterABurst(t *testing.T) {
	var a activity
	var allocated uint64
	var at []int
	for second, mib := range []uint64{10, 0, 0, 0, 0, 100, 100, 1, 50, 1, 1, 1, 1, 1, 1} {
		if allocated += mib << 20; a.cameToRest(allocated) {
			at = append(at, second)
		}
	}
	if len(at) != 1 || at[0] != 11 {
		t.Errorf("memory was returned at the seconds %v, want only at 11", at)
	}
}
