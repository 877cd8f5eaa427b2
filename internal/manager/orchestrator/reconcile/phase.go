package reconcile

import (
	"holdfast/internal/model/orchestration/task"
)

// phase is the state of a slot that has a current task. A slot is in exactly one.
type phase int

const (
	phaseHeld        phase = iota // the task is being prepared, and may not start yet
	phaseStarting                 // it may start, and does not run yet
	phaseRunning                  // it runs
	phaseUnreachable              // its node is down
	phaseEvicted                  // it must leave its node now
	phaseEnded                    // it has ended, and the restart policy has not been applied yet
	phaseFinal                    // it has ended for good
)

// phase classifies a slot. What is certain counts first: that a task has ended, then what became of its node, then its last report.
func (s *slot) phase(e *evictions) phase {
	switch t := s.current; {
	case t.SlotState.Final:
		return phaseFinal
	case task.Ended(t.Task):
		return phaseEnded
	case e.reason(t) != "":
		return phaseEvicted
	case isDown(t.node):
		return phaseUnreachable
	case task.Held(t.Task):
		return phaseHeld
	case task.Running(t.Task):
		return phaseRunning
	}
	return phaseStarting
}
