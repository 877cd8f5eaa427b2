package leader

import (
	"holdfast/api"
	"holdfast/manager/state/store"
)

// Retention returns the limits for a spec's history.
func Retention(h *api.HistoryConfig) (store.Retention, error) { return retention(h) }

// MaxEvents is the number of events that may wait for a task.
const MaxEvents = maxEvents
