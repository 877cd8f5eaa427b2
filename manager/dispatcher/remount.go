package dispatcher

import (
	"maps"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/clustervolume"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

// An engine mounts a cluster volume once, and then trusts its record. If the plugin was restarted since, a container would get an empty
// directory. So the engine gets the volume again before it prepares a task, and before it starts one.
const (
	// mountTime is how long the task then waits. Engines do not report a mount.
	mountTime = 2 * time.Second
	// mountFresh is for how long a volume is not sent again for the same task. An engine cannot create a container while it mounts.
	mountFresh = 2 * mountTime
	// secretsPoll is how often a stream looks whether the secrets of its volumes were rotated.
	secretsPoll = 5 * time.Second
)

// clearance says what an engine may do with a task.
type clearance int

const (
	mayStart clearance = iota
	mayPrepare
	mayNotHave
)

// remounts holds tasks back until their engine has had the time to mount their volumes again.
type remounts struct {
	mounts *mounts
	sentAt map[string]time.Time // when the volumes were last sent for a task that has not been allowed to start, by its ID
}

// clear returns what the engine may do with a task now. before is what the stream has sent of it, or nil.
func (r *remounts) clear(tx store.ReadTx, t *api.Task, before *sentTask, isFirstMessage bool) clearance {
	hasBegun := t.Status.State >= api.TaskState_STARTING || before != nil && before.released
	if len(t.Volumes) == 0 || !task.Live(t) || hasBegun {
		delete(r.sentAt, t.ID)
		return mayStart
	}
	// A task from a backup may have been allowed to use a volume that has moved since.
	if slices.ContainsFunc(t.Volumes, func(a *api.VolumeAttachment) bool {
		return len(clustervolume.InDoubt(store.Volumes.Get(tx, a.GetID()), t.NodeID)) > 0
	}) {
		return mayPrepare
	}
	sentAt, wasSent := r.sentAt[t.ID]
	if !wasSent || !task.Held(t) && time.Since(sentAt) > mountFresh {
		sentAt = time.Now()
		r.sentAt[t.ID] = sentAt
		for _, a := range t.Volumes {
			r.mounts.again = append(r.mounts.again, a.GetID())
		}
	}
	switch {
	case time.Since(sentAt) >= mountTime:
		return mayStart
	case before != nil, isFirstMessage: // the engine would remove a task that it has, and that is missing from the first message
		return mayPrepare
	}
	return mayNotHave
}

// next forgets the tasks that are gone, and returns when the stream must look again though nothing has changed, or 0.
func (r *remounts) next(tx store.ReadTx) (after time.Duration) {
	maps.DeleteFunc(r.sentAt, func(id string, _ time.Time) bool { return store.Tasks.Version(tx, id) == 0 })
	if len(r.mounts.secrets()) > 0 {
		after = secretsPoll
	}
	for _, at := range r.sentAt {
		// One that has just become due may not have been seen as such.
		if left := mountTime - time.Since(at); left > -mountTime/2 && (after == 0 || left < after) {
			after = max(left, mountTime/20)
		}
	}
	return after
}
