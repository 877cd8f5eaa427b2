package reconcile

import (
	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
)

// step is how far a slot is in a rolling update.
type step int

const (
	stepOutdated   step = iota // it waits for its turn
	stepNodeDown               // it cannot go on until a node is back
	stepUnplaced               // no node takes its task, and it is idle or has to leave its node
	stepStarting               // its first new task is on the way
	stepMonitored              // that one runs, and has not outlasted the monitor period yet
	stepWorking                // it runs, or has done its work
	stepRecovering             // it has passed, but does not run now
	stepFailing                // it has failed, and has not recovered
	numberOfSteps
)

// stepOf returns the step of a slot, whose trial is given.
func stepOf(s *slot, tried trial) step {
	t := s.current
	// An unplaced task waits for its predecessor first, which may hold the room.
	unplaced := task.Unplaced(t.Task) && t.SlotState.Wait != api.SlotState_PREDECESSOR
	switch {
	case t.SlotState.Wait == api.SlotState_NODE_DOWN:
		return stepNodeDown
	case t.outdated:
		return stepOutdated
	case tried.works:
		return stepWorking
	case tried.first.GetFailedTask() != "", t.SlotState.Final:
		return stepFailing
	case tried.first != nil:
		return stepRecovering
	case t.runs():
		return stepMonitored
	case unplaced && (s.serving() == nil || isDrained(s.serving().node)):
		return stepUnplaced
	}
	return stepStarting
}
