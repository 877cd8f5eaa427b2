// Package clocks decides whether a manager may trust its wall clock. It compares the clock with those of the other managers, and with
// the monotonic clock.
//
//	w := clocks.NewWatch(time.Now)
//	assessment, changed := w.Check(voters, peers) // once a second
//	if w.Distrusts(now) { … }                  // before a decision that cannot be undone
package clocks

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// MaxDifference is how far a clock may differ from the majority's, or may step, and still be trusted.
	MaxDifference = time.Minute
	// Probation is how long a clock is not trusted after a step that no other manager can confirm.
	Probation = 10 * time.Minute
	// smallStep is the smallest step after which timers must be computed again.
	smallStep = 5 * time.Second
)

// Peer is the clock of another voter.
type Peer struct {
	RaftID  uint64
	Time    time.Time // what its clock shows now
	Stepped bool      // it is on probation, so it confirms nobody's step
}

// Assessment is the result of a check.
type Assessment struct {
	// Difference is how far the clock is ahead of the majority's. It is 0 if there is no majority, or the clock is part of it.
	Difference time.Duration
	// Successor is a member of that majority if Difference is not 0.
	Successor uint64
	// Step is the last large step, until Probation has passed.
	Step time.Duration
	// Trusted is false if the clock differs from the majority's, or has stepped and no majority confirms it.
	Trusted bool
	// Confirmed is true if the clock is trusted, and a majority agrees with it or it has been watched for Probation. A machine that has
	// just booted may not have set its clock yet.
	Confirmed bool
}

// reading is a check, with both clocks at that moment.
type reading struct {
	Assessment
	wall, monotonic time.Time
}

// step returns how far the wall clock has jumped since the reading.
func (r *reading) step(now time.Time) time.Duration {
	return now.Round(0).Sub(r.wall) - time.Since(r.monotonic)
}

// Watch watches one manager's clock.
type Watch struct {
	clock func() time.Time
	began time.Time // on the monotonic clock
	last  atomic.Pointer[reading]

	mu        sync.Mutex
	steppedAt time.Time     // on the monotonic clock
	changed   chan struct{} // see Changed
}

// NewWatch returns a watch that trusts the clock until it has a reason not to.
func NewWatch(clock func() time.Time) *Watch {
	w := &Watch{clock: clock, began: time.Now(), changed: make(chan struct{})}
	w.last.Store(&reading{Assessment{Trusted: true}, clock().Round(0), time.Now()})
	return w
}

// Assessment returns the result of the last check.
func (w *Watch) Assessment() Assessment { return w.last.Load().Assessment }

// Distrusts reports whether a time that the clock has just shown may be wrong. It also notices a step since the last check.
func (w *Watch) Distrusts(now time.Time) bool {
	last := w.last.Load()
	return !last.Trusted || last.step(now).Abs() > MaxDifference
}

// Doubts is like Distrusts, but is also true while the clock is not confirmed.
func (w *Watch) Doubts(now time.Time) bool { return !w.Assessment().Confirmed || w.Distrusts(now) }

// Unchecked returns the large step that the clock has made between the last check and a time that it has just shown, or 0.
func (w *Watch) Unchecked(now time.Time) time.Duration {
	if step := w.last.Load().step(now); step.Abs() > MaxDifference {
		return step
	}
	return 0
}

// Changed returns a channel that is closed when the clock has stepped, or has lost or regained trust.
func (w *Watch) Changed() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.changed
}

// Check reads the clock and judges it. voters counts this manager too, and peers are those of the others that have reported recently.
func (w *Watch) Check(voters int, peers []Peer) (v Assessment, changed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	last, now := w.last.Load(), w.clock().Round(0)
	step := last.step(now)
	if step.Abs() > MaxDifference {
		v.Step, w.steppedAt = step, time.Now()
	} else if time.Since(w.steppedAt) < Probation {
		v.Step = last.Step
	}
	isMajority := func(n int) bool { return 2*n > voters }
	for _, p := range peers {
		if !agree(p.Time, now) && isMajority(len(agreeing(peers, p.Time))) && !isMajority(1+len(agreeing(peers, now))) {
			v.Difference, v.Successor = now.Sub(p.Time), p.RaftID
		}
	}
	// One wrong time server can step all clocks alike, so only a clock that has not stepped confirms another.
	witnesses := len(slices.DeleteFunc(agreeing(peers, now), func(p Peer) bool { return p.Stepped }))
	isWitnessed := witnesses > 0 && isMajority(1+witnesses)
	v.Trusted = v.Difference == 0 && (v.Step == 0 || isWitnessed)
	v.Confirmed = v.Trusted && (isWitnessed || time.Since(w.began) >= Probation)
	w.last.Store(&reading{v, now, time.Now()})
	changed = step.Abs() > smallStep || v.Trusted != last.Trusted || (v.Difference == 0) != (last.Difference == 0)
	if changed {
		close(w.changed)
		w.changed = make(chan struct{})
	}
	return v, changed
}

func agree(a, b time.Time) bool { return a.Sub(b).Abs() <= MaxDifference }

func agreeing(peers []Peer, with time.Time) []Peer {
	return slices.DeleteFunc(slices.Clone(peers), func(p Peer) bool { return !agree(p.Time, with) })
}
