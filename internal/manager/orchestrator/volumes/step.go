package volumes

import (
	"cmp"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/model/clustervolume"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// The status of a volume on a node goes through these states, and never back:
//
//	PENDING_PUBLISH → PUBLISHED → PENDING_NODE_UNPUBLISH → PENDING_UNPUBLISH → (removed)
//
// The driver ends the first and the last one, the last task ends the second one, and the engine's report ends the third one. A volume that
// no engine has got, or whose node was removed, goes straight to PENDING_UNPUBLISH. doubt.go has the rules for a status that may no
// longer be true.
const (
	attaching  = api.VolumePublishStatus_PENDING_PUBLISH
	attached   = api.VolumePublishStatus_PUBLISHED
	unmounting = api.VolumePublishStatus_PENDING_NODE_UNPUBLISH
	detaching  = api.VolumePublishStatus_PENDING_UNPUBLISH
)

// linger is how long a volume stays on a node after a task has ended there, unless another node needs it. A restart then finds it attached.
const linger = 10 * time.Second

// result is what a step changes.
type result struct {
	volume *api.Volume // nil if it stays as it is
	tasks  []*api.Task
	next   time.Time // when to step again though nothing has changed, or zero
}

func (r result) isEmpty() bool { return r.volume == nil && len(r.tasks) == 0 }

// step decides on which nodes a volume must be, and which of its tasks may use their volumes. The volume may have been removed.
func step(tx store.ReadTx, id string, now time.Time, seen sightings) (r result) {
	w := newWorld(tx, seen)
	for _, t := range w.usersOf(id) {
		if !task.AwaitsVolumes(t) || !task.Live(t) || len(r.tasks) == maxTasks {
			continue
		}
		if next := w.admit(t, now); !next.Equal(t) {
			r.tasks = append(r.tasks, next)
		}
	}
	old := w.volume(id)
	if old == nil {
		return r
	}
	v := old.Copy()
	holders, waiters := w.nodesOf(v)
	r.next = forgetRefusals(v, now)
	for _, status := range v.PublishStatus {
		if next := w.advance(v, status, holders, waiters, now); !next.IsZero() {
			r.next = earliest(r.next, next)
		}
	}
	for _, node := range slices.Concat(holders, waiters) {
		isElsewhere := task.IsSingleNode(v) && len(v.PublishStatus) > 0
		if clustervolume.StatusOn(v, node) == nil && !isElsewhere && v.VolumeInfo != nil {
			v.PublishStatus = append(v.PublishStatus, w.firstStatus(v, node, slices.Contains(holders, node)))
		}
	}
	for _, status := range v.PublishStatus {
		status.CSINodeID = cmp.Or(status.CSINodeID, clustervolume.CSIInfoOf(w.node(status.NodeID), v).GetNodeID())
	}
	if !v.Equal(old) {
		r.volume = v
	}
	return r
}

// advance makes the changes to a volume's status on one node that are due. It returns when the next one is due, or zero.
func (w *world) advance(v *api.Volume, status *api.VolumePublishStatus, holders, waiters []string, now time.Time) (next time.Time) {
	if w.isUnheard(v, status) {
		if !isDown(w.node(status.NodeID)) { // nothing is stored when it has been connected for long enough
			next = now.Add(reconnectPoll)
		}
		return next
	}
	if until := w.release(v, status, holders, waiters); now.Before(until) {
		next = until
	} else if !until.IsZero() {
		beginRemoval(status, unmounting)
	}
	if at := w.confirmAt(v, status, now); now.Before(at) {
		next = earliest(next, at)
	} else if !at.IsZero() {
		status.Revision = 0
	}
	return next
}

// nodesOf returns the nodes on which tasks may be using a volume, and those on which tasks wait for it, the longest waiting first.
func (w *world) nodesOf(v *api.Volume) (holders, waiters []string) {
	for _, t := range w.usersOf(v.ID) {
		switch n := w.node(t.NodeID); {
		case n == nil:
		case task.HoldsVolumes(t):
			holders = append(holders, t.NodeID)
		case task.Live(t) && n.Status.State == api.NodeStatus_READY && !v.PendingDelete && clustervolume.CSIInfoOf(n, v) != nil:
			waiters = append(waiters, t.NodeID)
		}
	}
	return holders, waiters
}

// release moves a status towards its removal if no engine has to agree. If the engine must unmount the volume first, it returns the
// earliest time for that. It returns zero if the status stays.
//
// A node that is down keeps its volumes, however long that lasts: its containers may still be writing.
func (w *world) release(v *api.Volume, status *api.VolumePublishStatus, holders, waiters []string) (from time.Time) {
	isNeeded := slices.Contains(holders, status.NodeID) || slices.Contains(waiters, status.NodeID)
	switch {
	case status.State == detaching:
		return from
	case w.node(status.NodeID) == nil:
		w.noteStaleMount(v, status)
		beginRemoval(status, detaching)
		return from
	case clustervolume.IsRestored(status) && status.State != attached:
		w.giveUp(v, status)
		return from
	case clustervolume.IsRestored(status) && !slices.Contains(holders, status.NodeID):
		// A task that waits gets a new mount. The backup may have been made while a stale one was being cleared.
		return time.Unix(0, 0)
	case status.State == attaching && !isNeeded:
		beginRemoval(status, detaching)
		return from
	case status.State != attached || isNeeded:
		return from
	}
	from = time.Unix(0, 0)
	if v.PendingDelete || v.Spec.Availability != api.VolumeSpec_ACTIVE || task.IsSingleNode(v) && len(waiters) > 0 {
		return from
	}
	for _, t := range w.usersOf(v.ID) {
		if end := store.Time(t.EndedAt).Add(linger); t.NodeID == status.NodeID && end.After(from) {
			from = end
		}
	}
	return from
}

// beginRemoval moves a status to the state unmounting or detaching. After a restore, it keeps the fact that the backup had the attachment.
func beginRemoval(status *api.VolumePublishStatus, state api.VolumePublishStatus_State) {
	if clustervolume.IsRestored(status) && clustervolume.IsUsed(status) {
		status.Revision = clustervolume.RestoredInUse
	}
	status.State, status.Message = state, ""
}

// earliest returns the earlier of two times, of which the first may be zero.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || b.Before(a) {
		return b
	}
	return a
}
