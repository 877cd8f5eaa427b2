package reconcile

import (
	"cmp"
	"fmt"
	"math"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
)

// job knows the runs of a job. A run has slots like a service, and ends when none of them is left that may complete.
type job struct {
	service *api.Service
	spec    *serviceSpec
	outages *outages
	clock   clock
}

// clearEarlierRuns makes the tasks of earlier runs history. It returns those that were current, and whether all have ended.
func (j job) clearEarlierRuns(slots []*slot) (vacated []*draft, allEnded bool) {
	allEnded = true
	for _, s := range slots {
		if s.current != nil && !task.OfRun(j.service, s.current.Task) {
			vacated, s.current = append(vacated, s.current), nil
		}
		for _, t := range s.tasks {
			if task.OfRun(j.service, t.Task) {
				continue
			}
			t.stop("another run has begun", j.clock)
			// Runs do not overlap, but only an exclusive job waits for a node that is down.
			isAwaited := !isDown(t.node) || j.spec.exclusive()
			if t.mayRun() && isAwaited {
				allEnded = false
			}
		}
	}
	return vacated, allEnded
}

// closeRun stops what is left of a run that has ended, such as a task on a node that is down.
func (j job) closeRun(slots []*slot, e *editor) {
	const why = "the run has ended"
	for _, s := range slots {
		s.stopAllBut(s.current, why, j.clock)
		switch t := s.current; {
		case t == nil:
		case task.Ended(t.Task):
			e.finish(t)
		default:
			t.abort(why, j.clock)
		}
	}
}

// jobRoom returns how many more slots of a replicated job may begin now.
func jobRoom(spec *serviceSpec, slots []*slot) int {
	room := cmp.Or(count(spec.GetReplicatedJob().GetMaxConcurrent()), math.MaxInt32)
	for _, s := range slots {
		switch t := s.current; {
		case task.Complete(t.Task): // it no longer counts against max_concurrent
		case t.SlotState.Final, task.Ended(t.Task) && !spec.mayRestart(t): // the run is going to fail, so no more work begins
			return 0
		default:
			room--
		}
	}
	return room
}

// outcome returns how the run has ended, and why it has failed.
func (j job) outcome(slots []*slot) (outcome api.JobRun_Outcome, why string) {
	var failed []*slot
	for _, s := range slots {
		switch {
		case task.Complete(s.current.Task):
		case j.mayComplete(s):
			// Even a run that is going to fail lets its other tasks finish.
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
	case j.spec.Schedule != nil && len(slots) == 0 && j.spec.GetReplicatedJob().GetTotalCompletions() == 0:
		// A success would hide that nothing was done, and a failure would alarm somebody who has scaled the job to 0.
		return api.JobRun_SKIPPED, "it had no tasks"
	case j.spec.isGlobal() && len(slots) == 0: // its dependents must not take it for done
		return api.JobRun_FAILED, "there was no node for it"
	case len(slots) < count(j.spec.GetReplicatedJob().GetTotalCompletions()): // the cluster's task limit holds the others back
		return api.JobRun_RUNNING, ""
	}
	return api.JobRun_COMPLETE, ""
}

// mayComplete reports whether the run waits for a slot.
func (j job) mayComplete(s *slot) bool {
	t := s.current
	switch {
	case t.SlotState.Final:
		return false
	case task.Ended(t.Task):
		return !s.frozen // it is restarted, unless its node takes no task
	case !isDown(t.node), j.spec.exclusive(), !j.outages.boundToNode(t): // it runs, waits by choice, or gets a successor
		return true
	}
	// The run gives up on a task that cannot leave a lost node, or a schedule would be stuck.
	patience := j.outages.jobLossDelay()
	if isDue(j.service, j.clock) { // the next run can use another node
		patience = j.outages.shortJobLossDelay()
	}
	return !j.clock.downFor(t.node, patience)
}

// describeFailure says why the slot of a task has failed its run.
func describeFailure(t *draft) string {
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
