//go:build steppedclock

package manager

import (
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"
)

// systemClock returns a clock that tests of real processes can step. It is ahead by the duration in the file STATE-DIR.clock, if there is
// one. Only scripts/test-binaries sets the build tag for this.
func systemClock(stateDir string) func() time.Time {
	const interval = 100 * time.Millisecond
	type reading struct {
		offset time.Duration
		at     time.Time
	}
	var last atomic.Pointer[reading]
	return func() time.Time {
		now, r := time.Now(), last.Load()
		if r == nil || now.Sub(r.at) > interval {
			text, _ := os.ReadFile(filepath.Clean(stateDir) + ".clock") // without the file, the offset is 0
			offset, _ := time.ParseDuration(strings.TrimSpace(string(text)))
			r = &reading{offset, now}
			last.Store(r)
		}
		if r.offset == 0 {
			return now
		}
		return now.Round(0).Add(r.offset) // a step does not move the monotonic clock
	}
}
