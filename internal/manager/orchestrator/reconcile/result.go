package reconcile

import (
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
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
