package placement

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/internal/testsupport/prereq"
	"holdfast/manager/state/store"
)

// wallClock is the clock of the only manager, which notices steps by its monotonic clock.
type wallClock struct {
	offset     time.Duration // from the true time
	trustedAt  time.Time     // true time; zero while the clock is trusted
	hasStepped bool
}

const probation = 10 * time.Minute

func (w *world) clock() time.Time { return w.now.Add(w.wall.offset) }

func (w *world) distrusts(time.Time) bool { return !w.wall.trustedAt.IsZero() }

// stepClock sets the clock. A manager then starts the leader's tasks anew.
func (w *world) stepClock(offset time.Duration) {
	if offset != w.wall.offset {
		w.tracef("the clock is off by %v", offset)
		w.wall = wallClock{offset, w.now.Add(probation), true}
		w.elect()
	}
}

// endProbation trusts a right clock again. A wrong one that stays steady would be trusted too, and no rule holds then.
func (w *world) endProbation() {
	if w.distrusts(w.now) && w.wall.offset == 0 && w.now.After(w.wall.trustedAt) {
		w.wall.trustedAt = time.Time{}
		w.elect()
	}
}

// correctClock checks that no time from a wrong clock holds a task up, not even while the right clock is still distrusted.
func (w *world) correctClock() {
	if !w.wall.hasStepped {
		return
	}
	w.stepClock(0)
	w.calm = true
	w.work(time.Minute)
	for _, t := range find(w.store.Root(), store.All()) {
		if due := store.Time(t.SlotState.GetNextStart()); wanted(t) && !task.Running(t) && due.Sub(w.now) > 30*time.Minute {
			w.fail("no time in the future holds a task up: %s is due at %v", describe(t), due)
		}
	}
	w.work(probation)
}

// checksInForce returns what must be true of each revision. A step cuts delays short, so only the checks without times hold after one.
func (w *world) checksInForce() []check {
	if !w.wall.hasStepped {
		return slices.Concat(w.checks(), w.rules(), w.endpointRules())
	}
	timeless := []check{
		{"states only grow", grows},
		{"the tasks of a node fit on it", fit},
		{"no host port is taken twice", hostPorts},
		{"no address and no published port is taken twice", addresses},
	}
	if w.distrusts(w.now) {
		return append(timeless, check{"nothing final is decided by a distrusted clock", decidesNothingFinal})
	}
	return timeless
}

func decidesNothingFinal(before, after store.ReadTx) string {
	for _, t := range find(after, store.All()) {
		if old := store.Tasks.Get(before, t.ID); t.Status.Message == "given up" && old != nil && !ended(old) {
			return "this was orphaned: " + describe(t)
		}
	}
	for o := range store.Services.After(after, "") {
		s, _ := o.(*api.Service)
		old := store.Services.Get(before, s.ID)
		run := servicespec.LastJobRun(s)
		if old != nil && run.GetDueAt() != nil && !run.Iteration.Equal(servicespec.LastJobRun(old).GetIteration()) {
			return fmt.Sprintf("%s has run by its schedule", s.Spec.Annotations.Name)
		}
	}
	return ""
}

// TestClockSteps sets the clock ahead and back at random. Once it is right again, the cluster must recover as from any other trouble.
func TestClockSteps(t *testing.T) {
	prereq.Long(t)
	const year = 365 * 24 * time.Hour
	offsets := []time.Duration{0, 2 * time.Hour, -2 * time.Hour, year, -year}
	happen := func(w *world) {
		if w.pick(15) == 14 {
			w.stepClock(offsets[w.pick(len(offsets))])
		}
		w.happen()
	}
	explore(t, func(t testing.TB, pick func(int) int) string {
		return runWith(t, steps/2, pick, (*world).someServices, happen)
	})
}
