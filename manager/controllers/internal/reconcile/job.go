package reconcile

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"holdfast/api"
	"holdfast/internal/kinds"
	"holdfast/internal/task"
	"holdfast/manager/rules"
	"holdfast/manager/state/store"
)

// runJob reconciles the run that goes on, ends it when no task is left that may complete, and begins the next one when that is due.
func (r *reconciler) runJob() {
	cleared := r.clearEarlierRuns()
	switch {
	case !kinds.Runs(&r.service):
		r.closeRun()
	case cleared: // otherwise the run waits, because two runs never overlap
		for _, s := range r.slots {
			r.settleHandover(s)
		}
		slots := r.scale()
		for _, s := range slots {
			r.settleHome(s)
			r.advance(s)
		}
		if outcome, why := r.outcome(slots); outcome != api.JobRun_RUNNING {
			rules.EndRun(&r.service, outcome, why, r.Now)
		}
	}
	r.schedule()
}

// clearEarlierRuns makes the tasks of earlier runs history, and reports whether they have ended. Runs do not overlap, but only an
// exclusive job waits for a node that is down.
func (r *reconciler) clearEarlierRuns() (cleared bool) {
	cleared = true
	for _, s := range r.slots {
		if s.current != nil && !task.OfRun(r.Service, s.current.Task) {
			r.rememberHome(s) // the next run needs the data of this one
			s.current = nil
		}
		for _, t := range s.tasks {
			if task.OfRun(r.Service, t.Task) {
				continue
			}
			r.stop(t, "another run has begun")
			if t.mayRun() && (!isDown(t.node) || r.exclusive()) {
				cleared = false
			}
		}
	}
	return cleared
}

// closeRun stops what is left of a run that has ended, such as a task on a node that is down.
func (r *reconciler) closeRun() {
	for _, s := range r.slots {
		for _, t := range s.tasks {
			switch {
			case t != s.current:
				r.stop(t, "the run has ended")
			case task.Ended(t.Task):
				r.finish(t)
			default:
				r.abort(t, "the run has ended")
			}
		}
	}
}

// jobRoom returns how many more slots of a replicated job may begin now. None do once a slot has failed for good, since the run has failed.
func (r *reconciler) jobRoom(slots []*slot) int {
	room := cmp.Or(count(r.spec.GetReplicatedJob().GetMaxConcurrent()), math.MaxInt32)
	for _, s := range slots {
		switch t := s.current; {
		case task.Complete(t.Task): // it no longer counts against max_concurrent
		case t.SlotState.Final, task.Ended(t.Task) && !r.mayRestart(t):
			return 0
		default:
			room--
		}
	}
	return room
}

// outcome returns how the run has ended, and why it has failed.
func (r *reconciler) outcome(slots []*slot) (outcome api.JobRun_Outcome, why string) {
	var failed []*slot
	for _, s := range slots {
		switch {
		case task.Complete(s.current.Task):
		case r.mayComplete(s):
			return api.JobRun_RUNNING, ""
		default:
			failed = append(failed, s)
		}
	}
	switch {
	case len(failed) > 1:
		return api.JobRun_FAILED, fmt.Sprintf("%s; %d more failed", describeFailure(failed[0].current), len(failed)-1)
	case len(failed) == 1:
		return api.JobRun_FAILED, describeFailure(failed[0].current)
	case r.isGlobal() && len(slots) == 0: // its dependents must not take it for done
		return api.JobRun_FAILED, "there was no node for it"
	case len(slots) < count(r.spec.GetReplicatedJob().GetTotalCompletions()): // the cluster's task limit holds the others back
		return api.JobRun_RUNNING, ""
	}
	return api.JobRun_COMPLETE, ""
}

// mayComplete reports whether the run waits for a slot. It gives up on a task that cannot leave a lost node, or a schedule would be stuck.
func (r *reconciler) mayComplete(s *slot) bool {
	t := s.current
	switch {
	case t.SlotState.Final:
		return false
	case task.Ended(t.Task):
		return !s.frozen // it is restarted, unless its node takes no task
	case !isDown(t.node), r.exclusive(), !r.boundToNode(t): // it runs, waits by choice, or gets a successor
		return true
	}
	return !r.downFor(t.node, r.jobLossDelay())
}

// jobLossDelay returns how long a run waits for a task that is bound to a node which is down.
func (r *reconciler) jobLossDelay() time.Duration {
	if r.isGlobal() || r.spec.NodeLoss.GetDelay() != nil {
		return max(r.lossDelay(), massOutageDelay)
	}
	return OrphanDelay
}

func describeFailure(t *instance) string {
	which := fmt.Sprintf("task %d", t.Slot)
	if t.Slot == 0 && t.node != nil {
		which = "the task on " + kinds.Node().Name(t.node)
	}
	why := cmp.Or(t.Status.Err, t.Status.Message, "no reason was given")
	switch {
	case !task.Ended(t.Task) && isDown(t.node):
		return which + " is lost, because its node is down"
	case t.Status.State == api.TaskState_ORPHANED:
		return which + " is lost: " + why
	case !task.Failed(t.Task):
		return which + " was stopped: " + leftNode
	case t.SlotState.Attempts > 0:
		return fmt.Sprintf("%s has failed %d times: %s", which, t.SlotState.Attempts+1, why)
	}
	return which + " has failed: " + why
}

// schedule begins a run if one is due. If several were due while there was no leader, it is one run.
func (r *reconciler) schedule() {
	s := &r.service
	if s.Spec.Schedule == nil || s.Spec.Schedule.Suspended || r.ClockDistrusted {
		return
	}
	r.wakeAt(store.Time(s.NextRun))
	if !r.passed(store.Time(s.NextRun)) {
		return
	}
	switch due, overlap := s.NextRun, s.Spec.Schedule.Overlap; {
	case due == nil: // only the time of the next run is missing
	case !kinds.Runs(s) || overlap == api.Schedule_REPLACE:
		rules.BeginRun(s, due, r.Now)
	case overlap == api.Schedule_WAIT: // it stays due until the run that goes on has ended
		return
	default:
		rules.AddRun(s, &api.JobRun{Outcome: api.JobRun_SKIPPED, DueAt: due, Message: "the previous run was still in progress"})
	}
	s.NextRun = rules.NextRun(&s.Spec, r.Now)
}
