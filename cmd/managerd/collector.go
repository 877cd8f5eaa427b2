package main

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"
)

// How much garbage may gather between two collections. Many swarms run on machines of 1 or 2 GB, which they need for their containers.
const (
	// Data that is loaded at the start stays in memory. Frequent collections keep it close together, so that garbage does not occupy pages
	// for the lifetime of the process. With more than largeHeap of live data, that would take longer than the loading itself.
	gcLoading = 20 // percent of the live data
	largeHeap = 256 << 20

	// A heap up to largeHeap is quickly collected, so it gets less room.
	gcServing, gcServingLarge = 33, 50 // percent of the live data
	gcMost                    = 400

	// A small heap would be collected all the time. So it gets room for what the manager allocates in a second, within these bounds.
	idleGarbage, busyGarbage = 8 << 20, 32 << 20
)

// Go keeps the memory of a burst of work for minutes. A manager that has come to rest returns it at once.
const (
	quietBytes   = 2 << 20 // allocated in a second
	quietSeconds = 3
	burstBytes   = 64 << 20 // allocated since memory was last returned
)

// paceCollector adjusts the garbage collector to the live data and the load every second, until ctx ends.
func paceCollector(ctx context.Context, serving *atomic.Bool) {
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/heap/allocs:bytes"}}
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	var work activity
	for was := 0; ; {
		metrics.Read(samples)
		live, allocated := samples[0].Value.Uint64(), samples[1].Value.Uint64()
		cameToRest := work.cameToRest(allocated)
		if now := gcPercent(live, work.perSecond, serving.Load()); now != was {
			debug.SetGCPercent(now)
			was = now
		}
		if cameToRest {
			runtime.GC() // the buffers in pools survive one collection
			debug.FreeOSMemory()
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// gcPercent returns the value of GOGC for a number of live bytes, and of bytes that are allocated in a second.
func gcPercent(live, perSecond uint64, serving bool) int {
	switch {
	case live > largeHeap:
		return gcServingLarge
	case !serving:
		return gcLoading
	}
	garbage := min(max(perSecond, idleGarbage), busyGarbage)
	return int(min(gcMost, max(gcServing, garbage*100/max(live, 1)))) //nolint:gosec // small
}

// activity follows how many bytes the process has allocated.
type activity struct {
	last, atRest uint64
	quiet        int    // seconds
	perSecond    uint64 // it falls slowly, so that a load with pauses counts as steady
}

// cameToRest is called each second. It reports, once, that a burst of work is over.
func (a *activity) cameToRest(allocated uint64) bool {
	a.quiet++
	if allocated-a.last > quietBytes {
		a.quiet = 0
	}
	a.last, a.perSecond = allocated, max(allocated-a.last, a.perSecond-a.perSecond/8)
	if a.quiet < quietSeconds || allocated-a.atRest < burstBytes {
		return false
	}
	a.atRest = allocated
	return true
}
