package reconcile

import (
	"cmp"
	"fmt"
	"time"

	"holdfast/api"
	"holdfast/internal/kinds"
	"holdfast/manager/state/store"
)

// survey is how far the slots of a service are in a rolling update.
type survey struct {
	slots, working, failing int
	outdated                []*slot // in the order of their turns
	busy                    int     // slots that count against the parallelism
	unplaced, homeless      int     // the homeless ones are unplaced while their last node is down
	surplus                 int     // unplaced slots that the update is not to blame for

	failures   int // slots whose first new task has failed
	failedTask string

	progress time.Time // the last one, or the end of a wait that is intended
	stuck    string    // why a slot does not get on that should
	nodeDown string    // which node a slot waits for
	noRoom   string    // why a slot is unplaced
}

func (r *reconciler) survey(slots []*slot) *survey {
	found, u := &survey{}, r.update()
	var running []*slot
	serving, canaries, proved := 0, 0, false
	for _, s := range slots {
		if s.frozen {
			continue
		}
		found.slots++
		if s.serving() != nil {
			serving++
		}
		t, verdict := s.current, r.verdict(s.current)
		delayed, isNew := r.surveyVerdict(found, t, verdict)
		proved = proved || isNew && verdict != nil && verdict.FailedTask == ""
		switch r.stepOf(s, verdict) {
		case stepOutdated:
			if t.runs() {
				running = append(running, s)
			} else {
				found.outdated = append(found.outdated, s)
			}
		case stepNodeDown:
			r.surveyNodeDown(found, s)
		case stepUnplaced:
			r.surveyUnplaced(found, s)
		case stepStarting:
			r.surveyStarting(found, t)
		case stepMonitored:
			found.progressed(store.Time(t.RunningAt).Add(duration(u.config.Monitor)))
			if isNew && !delayed {
				canaries++
			}
		case stepWorking:
			found.working++
		case stepFailing:
			found.failing++
		case stepRecovering:
		}
	}
	found.outdated = append(found.outdated, running...)
	// The first new tasks must stay up before others are replaced, so that a version that fails soon does little harm.
	if !proved {
		found.busy += canaries
	}
	found.blameUnplaced(serving, count(r.service.UpdateStatus.GetProgress().GetIdleSlots()))
	return found
}

// blameUnplaced counts unplaced slots as busy as far as fewer slots run than before. A service may always have been too large for the
// cluster, and can still be updated.
func (s *survey) blameUnplaced(serving, servedBefore int) {
	blamed := s.unplaced
	if serving > 0 {
		blamed = min(s.unplaced, max(0, min(servedBefore, s.slots)-serving))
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
		found.nodeDown = "waits for a node: " + found.noRoom
	}
}

// surveyVerdict counts a slot's failure, and the update delay after its first new task. isNew means that this update has started that task.
func (r *reconciler) surveyVerdict(found *survey, t *instance, verdict *api.UpdateVerdict) (delayed, isNew bool) {
	u, at := r.update(), store.Time(t.RunningAt)
	if verdict != nil {
		at = store.Time(verdict.At)
	}
	if !u.active || t.outdated || at.Before(u.started) {
		return false, false
	}
	if verdict.GetFailedTask() != "" {
		found.failures, found.failedTask = found.failures+1, verdict.FailedTask
	}
	next := at.Add(duration(u.config.Delay))
	found.progressed(next)
	if delayed = !r.reached(next); delayed {
		found.busy++
	}
	return delayed, true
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
	found.nodeDown = "waits for a node that is down"
	if t := s.onDownNode(); t != nil {
		found.nodeDown = fmt.Sprintf("waits for node %s, which is down, and where task %s may still run", kinds.Node().Name(t.node), t.ID)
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
		return api.UpdateProgress_CAPACITY, "waits for room: " + s.noRoom
	}
	return api.UpdateProgress_NOTHING, ""
}
