package placement

import (
	"time"

	"holdfast/api"
	"holdfast/manager/state/store"
)

// memory is how long a node is avoided for a version of a service whose tasks have failed there. It is short, since tasks fail for many
// reasons, and would otherwise gather on the nodes that are left.
const memory = 5 * time.Minute

// version is a service with one of its specs.
type version struct {
	service string
	spec    uint64
}

func versionOf(t *api.Task) version { return version{t.ServiceID, t.SpecVersion.GetIndex()} }

// weight returns how much a task speaks against its node, or 0. One that could not start there will hardly do so the next time.
func weight(t *api.Task) int {
	const never, failure = 3, 1
	switch {
	case t.Status.State == api.TaskState_REJECTED, t.DesiredState == api.TaskState_SHUTDOWN && t.RunningAt == nil && t.Status.State != api.TaskState_FAILED:
		return never
	case t.Status.State == api.TaskState_FAILED:
		return failure
	}
	return 0
}

// trouble returns 1 if tasks like this one have failed on the node again and again, or could not start there, and otherwise 0.
func (h *host) trouble(t *api.Task, now time.Time) int {
	const most = 3
	sum := 0
	for _, old := range h.failures[versionOf(t)] {
		if now.Sub(store.Time(old.Meta.UpdatedAt)) < memory {
			sum += weight(old)
		}
	}
	if sum < most {
		return 0
	}
	return 1
}
