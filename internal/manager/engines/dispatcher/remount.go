package dispatcher

import (
	"maps"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/model/clustervolume"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// An engine mounts a cluster volume once, and then trusts its record. If the plugin was restarted since, a container would get an empty
// directory. So the engine gets the volume again before it prepares a task, and before it starts one.
//
// If no other task on the node uses the volume, the engine first gets a removal. It then has no record, and prepares the task only once
// the mount has succeeded. Otherwise the task can only be sent a little later.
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
	engineMayHaveIt := before != nil || isFirstMessage // it would remove a task that is missing from the first message
	if t.SlotState.GetWait() == api.SlotState_RESTART_DELAY && task.Held(t) && !engineMayHaveIt {
		return mayNotHave // it could only be prepared, and its volumes may be lost again before it starts
	}
	sentAt, wasSent := r.sentAt[t.ID]
	switch {
	case r.mounts.isForgetting(t): // the engine gets the volume again with this pass at the earliest
		sentAt = time.Now()
	case !wasSent || !task.Held(t) && time.Since(sentAt) > mountFresh:
		sentAt = time.Now()
		r.sendAgain(tx, t, !engineMayHaveIt)
	}
	r.sentAt[t.ID] = sentAt
	switch {
	case time.Since(sentAt) >= mountTime:
		return mayStart
	case engineMayHaveIt:
		return mayPrepare
	}
	return mayNotHave
}

// sendAgain asks for the volumes of a task to be sent again. isNew says that the engine does not have the task.
func (r *remounts) sendAgain(tx store.ReadTx, t *api.Task, isNew bool) {
	others, _ := store.Tasks.FindAll(tx, store.ByNodeID(t.NodeID)) // the table has this index
	for _, a := range t.Volumes {
		r.mounts.again = append(r.mounts.again, a.GetID())
		isShared := slices.ContainsFunc(others, func(o *api.Task) bool {
			isSame := func(other *api.VolumeAttachment) bool { return other.GetID() == a.GetID() }
			return o.ID != t.ID && task.HoldsVolumes(o) && slices.ContainsFunc(o.Volumes, isSame)
		})
		// An engine has no old record of a volume that has just come to its node.
		if one := r.mounts.all[a.GetID()]; isNew && !isShared && one != nil && time.Since(one.attachedAt) > mountFresh {
			r.mounts.anew = append(r.mounts.anew, a.GetID())
		}
	}
}

// isForgetting reports whether the engine has not confirmed yet that it has forgotten a volume of a task.
func (m *mounts) isForgetting(t *api.Task) bool {
	return slices.ContainsFunc(t.Volumes, func(a *api.VolumeAttachment) bool {
		one := m.all[a.GetID()]
		return one != nil && one.state == forgetting
	})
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
