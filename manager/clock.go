//go:build !steppedclock

package manager

import "time"

// systemClock returns the machine's clock.
func systemClock(string) func() time.Time { return time.Now }
