package main

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"time"
)

func gcPercent() uint64 {
	sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

func TestCollectionIsPostponedOnce(t *testing.T) {
	const own = 150
	defer debug.SetGCPercent(debug.SetGCPercent(own))
	runtime.GC() // so that none is due

	t.Setenv("GOGC", "150")
	postponeCollection()
	if got := gcPercent(); got != own {
		t.Fatalf("with GOGC set: got %d percent, want %d", got, own)
	}

	t.Setenv("GOGC", "")
	postponeCollection()
	if got := gcPercent(); got != gcAtStart {
		t.Fatalf("at the start: got %d percent, want %d", got, gcAtStart)
	}

	for deadline := time.Now().Add(time.Minute); gcPercent() != own; runtime.GC() {
		if time.Now().After(deadline) {
			t.Fatalf("after collections: got %d percent, want %d", gcPercent(), own)
		}
	}
}
