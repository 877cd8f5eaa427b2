package main

import (
	"os"
	"runtime"
	"runtime/debug"
)

// gcAtStart makes Go collect a small heap at 16 MB instead of 4 MB.
const gcAtStart = 400

// postponeCollection lets a short command run without collecting garbage. What the initializers of libraries keep fills half of the
// default heap. After the next collection the default applies again, so that a long list takes no more memory.
func postponeCollection() {
	if os.Getenv("GOGC") != "" {
		return
	}

	before := debug.SetGCPercent(gcAtStart)
	garbage := new(*byte) // a small object without pointers could share its allocation with one that lives on
	runtime.AddCleanup(garbage, func(percent int) { debug.SetGCPercent(percent) }, before)
}
