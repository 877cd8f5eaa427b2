package reconcile

import (
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/task"
)

// Result is what to write. It is valid only while the service has the version that it had in the input.
type Result struct {
	Slots []SlotChange
	// Service is the service with its new status, or nil. It is written after all of Slots.
	Service *api.Service
	// RollBack asks to give the service its previous spec, and is the message of that rollback. Service is written only if that fails.
	RollBack string
	// Next is when to reconcile again though nothing has changed, or zero.
	Next time.Time
	// WatchesNodes means that the result also depends on nodes where the service has no task.
	WatchesNodes bool
}

// SlotChange changes tasks of one slot. It must be written in one transaction, and only while the slot's tasks and Nodes are as in the
// input.
type SlotChange struct {
	Slot  task.Slot
	Tasks []TaskChange
	Nodes []string // IDs
}

// TaskChange creates a task (Old is nil), deletes one (New is nil), or updates one. New shares memory with the input.
type TaskChange struct{ Old, New *api.Task }

func (r *reconciler) result() Result {
	// A home is stored before the last task that knows it is deleted.
	if !slices.Equal(r.service.Homes, r.Service.GetHomes()) {
		withHomes := *r.Service
		withHomes.Homes = r.service.Homes
		return Result{Service: &withHomes}
	}
	result := Result{Next: r.next, WatchesNodes: r.watchesNodes}
	for _, s := range r.slots {
		result.Slots = s.appendChanges(result.Slots)
	}
	if r.Service != nil && !r.service.Equal(r.Service) {
		result.Service = new(r.service)
	}
	return result
}

func (s *slot) appendChanges(all []SlotChange) []SlotChange {
	change := SlotChange{Slot: s.Slot}
	for _, t := range s.tasks {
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
func (t *instance) changed() bool {
	old := t.stored
	if old == nil {
		return true
	}
	sameState := t.SlotState.Equal(old.SlotState) || old.SlotState == nil && t.SlotState.Size() == 0
	return !sameState || t.AssignedAt != old.AssignedAt || t.DesiredState != old.DesiredState || t.Moves != old.Moves ||
		!t.Status.Equal(&old.Status)
}
