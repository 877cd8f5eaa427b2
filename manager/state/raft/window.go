package raft

import (
	"cmp"
	"time"
)

const (
	// largeEntry is the size from which an entry gains little from further transactions, so that the next one need not wait for it.
	largeEntry = 128 << 10
	// fastestFor is how long the fastest commit counts. The network between the members may change.
	fastestFor = 20 * time.Second
)

// window decides how many entries a leader has in flight.
//
// Each entry costs every member a message, a sync and an apply, however few transactions it has. While the time of a commit is spent
// waiting for the network or the disk, more entries in flight do no harm, and save their writers the wait for the entry before. Once
// commits take several times as long as the fastest one, they queue for something that each entry uses up, usually the processors. Then
// fewer and fuller entries get more done.
type window struct {
	inFlight []proposal // oldest first

	usual   time.Duration    // moving average of the times until a commit
	fastest [2]time.Duration // in the current period of fastestFor and in the one before; 0 if there was no commit
	period  time.Duration    // when the current one began
}

type proposal struct {
	at    time.Duration
	large bool
}

// hasRoom reports whether another entry may be proposed.
func (w *window) hasRoom() bool {
	n := len(w.inFlight)
	return n < w.size() || n < maxProposed && w.inFlight[n-1].large
}

func (w *window) size() int {
	if w.best() == 0 {
		return maxProposed
	}
	slowdown := max(int(w.usual/w.best()), 1)
	return max(maxProposed/slowdown, 1)
}

// best returns the time of the fastest commit that counts, or 0.
func (w *window) best() time.Duration { return min(w.fastest[0], cmp.Or(w.fastest[1], w.fastest[0])) }

// forget drops what was measured. A commit may take much longer with other members, or when some of them are down.
func (w *window) forget() { *w = window{inFlight: w.inFlight} }

// proposed notes a new entry with some bytes.
func (w *window) proposed(now time.Duration, bytes int) {
	w.inFlight = append(w.inFlight, proposal{at: now, large: bytes >= largeEntry})
}

// committed notes that the oldest entry is committed.
func (w *window) committed(now time.Duration) {
	if len(w.inFlight) == 0 {
		return
	}
	took := now - w.inFlight[0].at
	w.inFlight = append(w.inFlight[:0], w.inFlight[1:]...)
	if now-w.period >= fastestFor {
		w.fastest, w.period = [2]time.Duration{0, w.fastest[0]}, now
	}
	w.fastest[0] = min(cmp.Or(w.fastest[0], took), took)
	const weight = 8 // of the average against one commit
	// One stall, however long, must not close the window.
	w.usual += (min(took, 2*maxProposed*w.best()) - w.usual) / weight
}
