package reconcile

import (
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// A slot that is restarting holds up a drain only within these limits. Beyond them it may never run, and the node would never be empty.
const (
	transitCrashes = 3
	transitDelay   = time.Minute
)

// drainer is the first part of stage 6. It paces the tasks that leave drained nodes.
type drainer struct {
	rollout   *rollout
	evictions *evictions
	clock     clock
}

// due returns the slots on drained nodes that may begin their handover now. With stop-first, no more slots are idle at a time than in an
// update. It changes nothing.
func (d drainer) due(slots []*slot) (due []*slot) {
	room := d.rollout.parallelism()
	for _, s := range slots {
		if d.inTransit(s) {
			room--
		}
	}
	for _, s := range slots {
		mustMove := isDrained(s.current.node) && s.phase(d.evictions) == phaseRunning
		hasItsTurn := room > 0 || d.rollout.startsFirst // with start-first, no slot is idle
		if mustMove && hasItsTurn {
			due = append(due, s)
			room--
		}
	}
	return due
}

// inTransit reports whether a slot is about to be idle, or is idle and should run again soon.
func (d drainer) inTransit(s *slot) bool {
	if incumbent := s.incumbent(); incumbent != nil && isDrained(incumbent.node) {
		return true
	}
	t := s.current
	// Waiting for a slot that has no prospect of running would only keep the node from being emptied.
	noProspect := t.SlotState.Final || task.Unplaced(t.Task) || isDown(t.node)
	// Tasks that share a single-node volume must all leave before any can run.
	waitsForOthers := t.VolumeWait == api.VolumeWait_VOLUME_WAIT_OTHER_TASK
	if task.Running(t.Task) || noProspect || waitsForOthers {
		return false
	}
	startsIn := store.Time(t.SlotState.NextStart).Sub(d.clock.now)
	return t.SlotState.Crashes <= transitCrashes && startsIn <= transitDelay
}
