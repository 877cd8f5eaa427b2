package volumes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/internal/model/clustervolume"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// obstacle is why a task cannot use a volume. The zero value means that it can.
type obstacle struct {
	wait    api.VolumeWait
	reason  string
	isFault bool // the wait does not end by itself
	isFinal bool // the task must make way for one that the scheduler places anew
}

// rank orders the obstacles of one task. The reconciler acts on the incumbent, so that must not be hidden by a mere wait.
func (o obstacle) rank() int {
	const attachment, fault, otherTask, incumbent, final = 1, 2, 3, 4, 5
	switch {
	case o.isFinal:
		return final
	case o.wait == api.VolumeWait_VOLUME_WAIT_INCUMBENT:
		return incumbent
	case o.wait == api.VolumeWait_VOLUME_WAIT_OTHER_TASK:
		return otherTask
	case o.isFault:
		return fault
	case o.reason != "":
		return attachment
	}
	return 0
}

func (o obstacle) or(other obstacle) obstacle {
	if other.rank() > o.rank() {
		return other
	}
	return o
}

func waitFor(format string, args ...any) obstacle {
	return obstacle{wait: api.VolumeWait_VOLUME_WAIT_ATTACHMENT, reason: fmt.Sprintf(format, args...)}
}

// admit returns a task that waits for its volumes as it is to be: allowed to use them, ended, or with the reason why it waits.
func (w *world) admit(t *api.Task, now time.Time) *api.Task {
	var worst obstacle
	for _, a := range t.Volumes {
		v := w.volume(a.ID)
		if v == nil || v.PendingDelete {
			worst = obstacle{isFinal: true, reason: "its volume was removed"}
			break
		}
		worst = worst.or(w.otherUser(v, t)).or(w.missingAttachment(v, t.NodeID))
	}
	next := *t
	next.Status.Message, next.Status.Err, next.Status.Reason = worst.reason, "", nil
	switch {
	case worst.isFinal: // an orphaned task is replaced at once, and uses up no restart
		next.Status.State, next.EndedAt = api.TaskState_ORPHANED, store.Timestamp(now)
		return &next
	case worst.reason == "":
		next.Status.Message = "its volumes are attached; waiting for its engine to mount them"
	case worst.isFault:
		next.Status.Message, next.Status.Err = "waiting for a volume", worst.reason
	}
	next.VolumeWait = worst.wait
	return &next
}

// otherUser returns the obstacle if the scope or the sharing of a volume does not let a task use it beside another one.
func (w *world) otherUser(v *api.Volume, t *api.Task) (worst obstacle) {
	if !task.IsSingleNode(v) && v.Spec.AccessMode.GetSharing() == api.VolumeAccessMode_ALL {
		return worst
	}
	name, writes := v.Spec.Annotations.Name, task.WritesTo(t, v.ID)
	for _, other := range w.usersAhead(v, t) {
		cannotShare, isElsewhere := task.CannotShare(v, writes, other), task.IsSingleNode(v) && other.NodeID != t.NodeID
		if !cannotShare && !isElsewhere {
			continue
		}
		n := w.node(other.NodeID)
		found := waitFor("waiting until the task %s has stopped using the volume %s", kinds.TaskName(other), name)
		if isDown(n) {
			found = awaitNode(name, n)
		}
		switch {
		case task.KeepsVolumes(other, t) && (cannotShare || task.KeepsVolumesOn(n)):
			found = obstacle{isFinal: true, reason: "another task has its volume"}
		case task.KeepsVolumes(other, t):
			found.wait = api.VolumeWait_VOLUME_WAIT_OTHER_TASK
		case task.Wanted(other):
			found.wait = api.VolumeWait_VOLUME_WAIT_INCUMBENT
		}
		worst = worst.or(found)
	}
	return worst
}

// usersAhead returns the tasks that have a volume, or get it before t. Of two tasks that both wait, the older one goes first.
func (w *world) usersAhead(v *api.Volume, t *api.Task) (ahead []*api.Task) {
	users := w.usersOf(v.ID)

	// The scheduler sends a task to the node where the volume is in use. If it had to make way for one that waits on another node, so would
	// each of its successors.
	keepsItHere := func(o *api.Task) bool { return o.NodeID == t.NodeID && task.HoldsVolumes(o) && task.KeepsVolumes(o, t) }
	staysHere := task.IsSingleNode(v) && task.KeepsVolumesOn(w.node(t.NodeID)) && slices.ContainsFunc(users, keepsItHere)

	for _, other := range users {
		waitsLonger := task.Live(other) && byAge(other, t) < 0
		waitsInVain := staysHere && other.NodeID != t.NodeID
		if other.ID != t.ID && (task.HoldsVolumes(other) || (waitsLonger && !waitsInVain)) {
			ahead = append(ahead, other)
		}
	}
	return ahead
}

// missingAttachment returns the obstacle if a volume is not attached to a node.
func (w *world) missingAttachment(v *api.Volume, nodeID string) obstacle {
	name, status := v.Spec.Annotations.Name, clustervolume.StatusOn(v, nodeID)
	inDoubt := clustervolume.InDoubt(v, nodeID)
	unheard := slices.DeleteFunc(slices.Clone(inDoubt), func(s *api.VolumePublishStatus) bool { return !w.isUnheard(v, s) })
	switch {
	case len(unheard) > 0:
		return w.awaitReconnection(name, unheard)
	case len(inDoubt) > 0:
		return w.awaitStatus(v, inDoubt[0], nodeID)
	case status.GetState() == attached && status.Revision != 0:
		return obstacle{}
	case clustervolume.Refuses(v, nodeID):
		why := clustervolume.RefusalOf(v, nodeID).Message
		return obstacle{isFinal: true, reason: fmt.Sprintf("the driver does not attach the volume %s to this node: %s", name, why)}
	}
	for _, other := range v.PublishStatus {
		if isInTheWay := task.IsSingleNode(v) && other.NodeID != nodeID; isInTheWay {
			status = other
		}
	}
	return w.awaitStatus(v, status, nodeID)
}

// awaitStatus returns the obstacle for a task on a node that must wait until a status has changed. status is nil if there is none yet.
func (w *world) awaitStatus(v *api.Volume, status *api.VolumePublishStatus, nodeID string) obstacle {
	name := v.Spec.Annotations.Name
	driver, n := clustervolume.PluginName(v.Spec.Driver.GetName()), w.node(cmp.Or(status.GetNodeID(), nodeID))
	var found obstacle
	switch {
	case status == nil && clustervolume.CSIInfoOf(n, v) == nil:
		return obstacle{isFinal: true, reason: "its node no longer has the CSI plugin " + driver}
	case status == nil, status.State == attaching, status.State == attached && status.NodeID == nodeID:
		found = waitFor("waiting for the driver %s to attach the volume %s", driver, name)
	case status.State == detaching:
		found = waitFor("waiting for the driver %s to detach the volume %s from its last node", driver, name)
	case isDown(n):
		return awaitNode(name, n)
	default:
		found = waitFor("waiting for node %s to unmount the volume %s", nameOf(n, status.NodeID), name)
	}
	if why := status.GetMessage(); why != "" {
		found.reason, found.isFault = found.reason+": "+why, true
	}
	return found
}

func awaitNode(volume string, n *api.Node) obstacle {
	found := waitFor("the volume %s is attached to node %s, which is down and may still write to it (if it is switched off: ctl node rm %s)",
		volume, nameOf(n, n.ID), n.ID)
	found.isFault = true
	return found
}

// awaitReconnection returns the obstacle if nodes that might have a volume have not been heard since a restore.
func (w *world) awaitReconnection(volume string, unheard []*api.VolumePublishStatus) obstacle {
	const most = 10
	var names, ids []string
	for _, status := range unheard {
		if n := w.node(status.NodeID); (isDown(n) || w.connectedFor(n.ID) == 0) && len(names) < most {
			names, ids = append(names, nameOf(n, n.ID)), append(ids, n.ID)
		}
	}
	if len(names) == 0 {
		return waitFor("the cluster was restored; waiting until the nodes have stopped any unknown container with the volume %s", volume)
	}
	found := waitFor("the cluster was restored, and these nodes have not reconnected and may be writing to the volume %s: %s "+
		"(if they are switched off: ctl node rm --force %s)", volume, strings.Join(names, ", "), strings.Join(ids, " "))
	found.isFault = true
	return found
}

func isDown(n *api.Node) bool { return n != nil && n.Status.State == api.NodeStatus_DOWN }

// nameOf returns the hostname of a node, which may have been removed.
func nameOf(n *api.Node, id string) string { return cmp.Or(n.GetDescription().GetHostname(), id) }
