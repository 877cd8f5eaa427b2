package volumes

import (
	"slices"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/clustervolume"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// A stored status is a fact about the outside world, and may no longer be true. These cases put one in doubt:
//
//   - The cluster was restored. Each status waits until its node has reconnected. Then the driver confirms the attachments that tasks
//     may be using, and all other nodes unmount the volume.
//   - A task stays in PREPARING. The driver confirms the attachment, and the engine gets the volume again.
//   - A node was removed, and its machine may still have the mount. It unmounts the volume before it gets it again.
const (
	// defaultStopTime is the engine's stop grace period, and stopMargin is the time that it gets on top of that.
	defaultStopTime, stopMargin = 10 * time.Second, 3 * time.Second
	reconnectPoll               = time.Second
	// The pause before an attachment is repeated grows with the task's time in PREPARING, since a large image takes long, too.
	minRepeatPause, maxRepeatPause = 20 * time.Second, 5 * time.Minute
	maxStaleMounts                 = 32
)

// sightings are what the leader has seen in its term. A new leader has seen nothing, which only makes it more careful.
type sightings struct {
	// connectedFor returns for how long the engine of a node has had its session. It may be nil.
	connectedFor func(nodeID string) time.Duration
	// attachedAt is when the driver has last attached the volume, by the ID of a node.
	attachedAt map[string]time.Time
}

// isUnheard reports whether a status is from before a restore, and containers that the managers do not know may still run on its node. The
// engine stops those when it reconnects, but does not report when they have ended.
func (w *world) isUnheard(v *api.Volume, status *api.VolumePublishStatus) bool {
	n := w.node(status.NodeID)
	isSettled := status.State == unmounting || status.State == detaching
	if !clustervolume.IsRestored(status) || isSettled || n == nil {
		return false
	}
	return isDown(n) || w.connectedFor(n.ID) < w.stopTime(v)
}

func (w *world) connectedFor(nodeID string) time.Duration {
	if w.seen.connectedFor == nil {
		return 0
	}
	return w.seen.connectedFor(nodeID)
}

// stopTime returns how long an engine may take to stop a container with a volume, judging by the tasks that are known.
func (w *world) stopTime(v *api.Volume) time.Duration {
	longest := defaultStopTime
	for _, t := range w.usersOf(v.ID) {
		grace, _ := types.DurationFromProto(t.Spec.GetContainer().GetStopGracePeriod()) // 0 if it has none
		longest = max(longest, grace)
	}
	return longest + stopMargin
}

// giveUp tells a node to unmount a volume that it may have got after the backup. Without the driver it cannot, and has no mount.
func (w *world) giveUp(v *api.Volume, status *api.VolumePublishStatus) {
	status.State = unmounting
	if clustervolume.CSIInfoOf(w.node(status.NodeID), v) == nil {
		status.State = detaching
	}
}

// confirmAt returns when the driver must confirm an attachment, or zero if there is no doubt about it.
func (w *world) confirmAt(v *api.Volume, status *api.VolumePublishStatus, now time.Time) (at time.Time) {
	switch {
	case status.State != attached || status.Revision == 0 || isDown(w.node(status.NodeID)):
		return at
	case clustervolume.IsRestored(status):
		return now
	}
	for _, t := range w.usersOf(v.ID) {
		// An engine does not say why it cannot mount a volume. The disk may have been detached behind the managers' backs.
		if t.NodeID != status.NodeID || !task.Live(t) || t.Status.State != api.TaskState_PREPARING {
			continue
		}
		since, last := preparesSince(t, now), w.seen.attachedAt[status.NodeID]
		if last.Before(since) || last.After(now) { // a later time is from before the clock was set back
			last = since
		}
		at = earliest(at, last.Add(min(max(last.Sub(since), minRepeatPause), maxRepeatPause)))
	}
	return at
}

// preparesSince returns when a task has begun to prepare, by the leader's clock. The engine's report of that is usually its last change.
// Its assignment can be much earlier, because it waits for its volumes in between.
func preparesSince(t *api.Task, now time.Time) time.Time {
	changed := store.Time(t.Meta.UpdatedAt)
	if store.IsFuture(changed, now) { // after the clock was set back, only AssignedAt is corrected
		return store.Time(t.AssignedAt)
	}
	return changed
}

// noteStaleMount records that a volume is detached from a removed node without an unmount.
func (w *world) noteStaleMount(v *api.Volume, status *api.VolumePublishStatus) {
	neverMounted := status.State == attaching && !clustervolume.IsRestored(status)
	if neverMounted || status.CSINodeID == "" {
		return
	}
	v.StaleMounts = slices.DeleteFunc(v.StaleMounts, func(m *api.StaleMount) bool { return m.CSINodeID == status.CSINodeID })
	v.StaleMounts = append(v.StaleMounts, &api.StaleMount{NodeID: status.NodeID, CSINodeID: status.CSINodeID})
	v.StaleMounts = v.StaleMounts[max(0, len(v.StaleMounts)-maxStaleMounts):]
}

// firstStatus returns the status with which a volume comes to a node. A machine with a stale mount first goes through the steps of a
// removal. Otherwise its driver would take that mount for a good one.
func (w *world) firstStatus(v *api.Volume, nodeID string, isInUse bool) *api.VolumePublishStatus {
	status := &api.VolumePublishStatus{NodeID: nodeID, State: attaching, Revision: w.tx.Revision()}
	machine := clustervolume.CSIInfoOf(w.node(nodeID), v).GetNodeID()
	if i := slices.IndexFunc(v.StaleMounts, func(m *api.StaleMount) bool { return m.CSINodeID == machine }); i >= 0 && !isInUse {
		v.StaleMounts, status.State = slices.Delete(v.StaleMounts, i, i+1), unmounting
	}
	return status
}
