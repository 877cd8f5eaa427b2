package main

import "testing"

func TestGCPercent(t *testing.T) {
	for _, c := range []struct {
		live, perSecond  uint64
		loading, serving int
	}{
		{0, 0, 20, 400},
		{16 << 20, 0, 20, 50},
		{16 << 20, 12 << 20, 20, 75},
		{32 << 20, 1 << 30, 20, 100},
		{256 << 20, 1 << 30, 20, 33},
		{4 << 30, 0, 50, 50},
	} {
		if got := gcPercent(c.live, c.perSecond, false); got != c.loading {
			t.Errorf("loading, %d MiB are live: %d %%, want %d %%", c.live>>20, got, c.loading)
		}
		if got := gcPercent(c.live, c.perSecond, true); got != c.serving {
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

func TestAPauseDoesNotEndALoad(t *testing.T) {
	var a activity
	for second := range 60 {
		a.cameToRest(100 << 20)
		if isBusy := a.perSecond >= busyGarbage; second <= 5 && !isBusy {
			t.Fatalf("after %d seconds, the load has fallen to %d bytes", second, a.perSecond)
		}
	}
	if a.perSecond > idleGarbage {
		t.Errorf("after a minute, the load still is %d bytes", a.perSecond)
	}
}
