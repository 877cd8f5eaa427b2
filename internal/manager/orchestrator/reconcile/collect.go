package reconcile

import (
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
)

// collector is stage 7. It turns the drafts into a Result.
type collector struct {
	stored  *api.Service // nil if it was removed
	service *api.Service // the draft

	// These are what the earlier stages have asked for.
	wakeTimes    []time.Time
	watchesNodes bool

	history history
	timers  timers
}

func (c collector) collect(table *slotTable) Result {
	// A home must be stored before the last task that knows it is deleted, or gets another one. So it is written alone, and the next pass
	// does the rest.
	if !slices.Equal(c.service.Homes, c.stored.GetHomes()) {
		withHomes := *c.stored
		withHomes.Homes = c.service.Homes
		return Result{Service: &withHomes}
	}

	var result Result
	for _, s := range table.all {
		c.history.prune(s)
		result.Slots = appendChanges(result.Slots, s)
	}
	if c.stored != nil && !c.service.Equal(c.stored) {
		result.Service = new(*c.service)
	}

	wake := c.timers.find(table)
	wake.at(c.wakeTimes...)
	result.Next, result.WatchesNodes = wake.next, wake.onAnyNode || c.watchesNodes
	return result
}

// appendChanges appends the writes for one slot.
func appendChanges(all []SlotChange, s *slot) []SlotChange {
	change := SlotChange{Slot: s.Slot}
	for _, t := range s.tasks {
		// The decisions hold only while these nodes stay as they are.
		if t.NodeID != "" && !task.Ended(t.Task) {
			change.Nodes = append(change.Nodes, t.NodeID)
		}
		switch {
		case t.stored == nil && !task.Current(t.Task): // it was replaced in the pass that created it
		case t.deleted && !task.Current(t.stored):
			// Nothing depends on history, and there may be more of it than fits in a transaction.
			all = append(all, SlotChange{Slot: s.Slot, Tasks: []TaskChange{{Old: t.stored}}})
		case t.deleted:
			change.Tasks = append(change.Tasks, TaskChange{Old: t.stored})
		case t.changed():
			change.Tasks = append(change.Tasks, TaskChange{Old: t.stored, New: t.Task})
		}
	}
	if len(change.Tasks) == 0 {
		return all
	}
	return append(all, change)
}

// changed reports whether a task differs from the stored one, in the fields that the reconciler sets.
func (t *draft) changed() bool {
	old := t.stored
	if old == nil {
		return true
	}
	// Every draft has a SlotState. An empty one is not worth a write.
	sameSlotState := t.SlotState.Equal(old.SlotState) || old.SlotState == nil && t.SlotState.Size() == 0
	sameStates := t.DesiredState == old.DesiredState && t.Status.Equal(&old.Status)
	return !sameSlotState || !sameStates || t.AssignedAt != old.AssignedAt || t.Moves != old.Moves
}
