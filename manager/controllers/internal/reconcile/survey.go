package reconcile

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/kinds"
	"holdfast/manager/state/store"
)

// survey is how far the slots of a service are in a rolling update.
type survey struct {
	slots, serving         int
	working, failing       int
	renewed, renewedFrozen int     // slots that have the new spec; the frozen ones are not among the other numbers
	undecided              int     // slots whose first new task is on its way, or is being monitored
	outdated               []*slot // in the order of their turns
	busy                   int     // slots that count against the parallelism
	unplaced, homeless     int     // the homeless ones are unplaced while their last node is down
	surplus                int     // unplaced slots that the update is not to blame for

	proved   bool // a new task has stayed up for a while
	unproved int  // new tasks that have not yet

	failures   int // slots whose first new task has failed
	failedTask string

	progress time.Time // the last one, or the end of a wait that is intended
	stuck    string    // why a slot does not get on that should
	nodeDown string    // which node a slot waits for
	noRoom   string    // why a slot is unplaced
}

func (r *reconciler) survey(slots []*slot) *survey {
	found := &survey{}
	for _, s := range slots {
		switch {
		case !s.frozen:
			r.surveySlot(found, s)
		case !s.current.outdated:
			found.renewedFrozen++
		}
	}
	slices.SortStableFunc(found.outdated, func(a, b *slot) int { return cmp.Compare(r.turnOf(a), r.turnOf(b)) })
	// The first new tasks must stay up for a while before others are replaced, so that a version that fails soon does little harm.
	if !found.proved {
		found.busy += found.unproved
	}
	found.blameUnplaced(count(r.service.UpdateStatus.GetProgress().GetIdleSlots()))
	return found
}

// turnOf orders the outdated slots. Those of an update that never completed come first, so that the same slots are the canaries again.
// Then come those that do not run, since replacing them costs nothing.
func (r *reconciler) turnOf(s *slot) int {
	switch {
	case r.service.RolledOut != nil && !r.hasRolledOutSpec(s.current):
		return 0
	case !s.current.runs():
		return 1
	}
	return 2
}

func (r *reconciler) surveySlot(found *survey, s *slot) {
	t, verdict := s.current, r.verdict(s.current)
	found.slots++
	if s.serving() != nil {
		found.serving++
	}
	if !t.outdated {
		found.renewed++
	}
	r.surveyNewTask(found, t, verdict)
	switch r.stepOf(s, verdict) {
	case stepOutdated:
		found.outdated = append(found.outdated, s)
	case stepNodeDown:
		r.surveyNodeDown(found, s)
	case stepUnplaced:
		r.surveyUnplaced(found, s)
	case stepStarting:
		found.undecided++
		r.surveyStarting(found, t)
	case stepMonitored:
		found.undecided++
		found.progressed(store.Time(t.RunningAt).Add(r.update().monitor()))
	case stepWorking:
		found.working++
	case stepFailing:
		found.failing++
	case stepRecovering:
	}
}

// blameUnplaced counts unplaced slots as busy as far as fewer slots run than before. A service may always have been too large for the
// cluster, and can still be updated.
func (s *survey) blameUnplaced(servedBefore int) {
	blamed := s.unplaced
	if s.serving > 0 {
		blamed = min(s.unplaced, max(0, min(servedBefore, s.slots)-s.serving))
	}
	s.busy, s.surplus = s.busy+blamed, s.unplaced-blamed
	if blamed > s.homeless {
		s.stuck = s.noRoom
	}
}

func (r *reconciler) surveyUnplaced(found *survey, s *slot) {
	found.unplaced++
	found.progressed(s.current.startableAt())
	found.noRoom = s.current.Status.Err
	if r.lostItsNode(s) {
		found.homeless++
		found.nodeDown = "waiting for a node: " + found.noRoom
	}
}

// surveyNewTask counts what follows from the first task that the update has started in a slot: its failure, the update delay after it,
// and whether it has stayed up.
func (r *reconciler) surveyNewTask(found *survey, t *instance, verdict *api.UpdateVerdict) {
	u, at := r.update(), store.Time(t.RunningAt)
	if verdict != nil {
		at = store.Time(verdict.At)
	}
	// Tasks from before a pause count, so that resuming keeps the rest of their delay.
	if !u.active || t.outdated || at.Before(u.firstStarted) {
		return
	}
	failed := verdict.GetFailedTask() != ""
	if failed {
		found.failures, found.failedTask = found.failures+1, verdict.FailedTask
	}
	stayedUp := t.runs() && r.outlasted(t, u.firstTasksPeriod())
	found.proved = found.proved || !failed && (verdict != nil || stayedUp)
	next := at.Add(u.delay())
	found.progressed(next)
	switch {
	case !r.passed(next):
		found.busy++
	case verdict == nil && t.runs() && !stayedUp:
		found.unproved++
	}
}

func (r *reconciler) surveyStarting(found *survey, t *instance) {
	found.busy++
	if t.SlotState.Wait == api.SlotState_PREDECESSOR { // a grace period is intended, however long it is
		return
	}
	found.progressed(t.startableAt())
	found.stuck = cmp.Or(t.Status.Err, "a task is "+kinds.Word(t.Status.State))
}

// startableAt returns from when on a task could start.
func (t *instance) startableAt() time.Time {
	return latest(store.Time(t.SlotState.NextStart), store.Time(t.Meta.CreatedAt))
}

func (r *reconciler) surveyNodeDown(found *survey, s *slot) {
	// A slot whose task is still the old one says nothing about the new spec, so the others need not wait for it.
	if !s.current.outdated {
		found.busy++
	}
	found.nodeDown = "waiting for a node that is down"
	if t := s.onDownNode(); t != nil {
		found.nodeDown = fmt.Sprintf("waiting for node %s, which is down, and where task %s may still run", kinds.Node().Name(t.node), t.ID)
	}
}

// onDownNode returns a task of the slot that may run on a node that is down, or nil.
func (s *slot) onDownNode() *instance {
	for _, t := range s.tasks {
		if t.mayRun() && isDown(t.node) {
			return t
		}
	}
	return nil
}

func (s *survey) progressed(at time.Time) { s.progress = latest(s.progress, at) }

// done reports whether the new tasks run. Failures that the update config tolerates are left out, but they cannot be all there is.
func (s *survey) done() bool {
	return s.busy == 0 && s.working+s.failing == s.slots && (s.working > 0 || s.slots == 0)
}

// hold returns what keeps an update from progressing, through no fault of the new spec.
func (s *survey) hold(dependency Unmet) (hold api.UpdateProgress_Hold, why string) {
	switch {
	case dependency.Why != "":
		return api.UpdateProgress_DEPENDENCY, dependency.Why
	case s.nodeDown != "" && s.stuck == "":
		return api.UpdateProgress_NODE_DOWN, s.nodeDown
	case s.surplus > 0 && s.working+s.failing+s.surplus == s.slots:
		return api.UpdateProgress_CAPACITY, "waiting for capacity: " + s.noRoom
	}
	return api.UpdateProgress_NOTHING, ""
}
