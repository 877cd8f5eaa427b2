package volumes

import (
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"holdfast/api"
	"holdfast/internal/model/clustervolume"
	"holdfast/manager/state/store"
)

const (
	// refusalMemory is how long after the last refusal all nodes are tried again. They are forgotten together, so that a task gets to the
	// last node before the first one is eligible again.
	refusalMemory = time.Minute
	// countingMemory applies instead while a node is still being tried. It outlasts the longest pause between two attempts, or the count
	// would start again after each of them, and the task would never leave that node.
	countingMemory = 3 * time.Minute
	maxRefusals    = 100
)

// refusesNode reports whether a driver has answered that it cannot attach a volume to this node. Other failures have nothing to do with
// the node: the driver is busy or broken, or the volume is attached elsewhere.
func refusesNode(err error) bool {
	return slices.Contains([]codes.Code{codes.ResourceExhausted, codes.NotFound, codes.InvalidArgument}, status.Code(err))
}

// noteRefusal counts the answer to an attempt to attach a volume.
func noteRefusal(tx *store.Tx, v *api.Volume, nodeID string, err error) {
	isAnswer := err == nil || refusesNode(err)
	if !isAnswer || (err != nil && clustervolume.Refuses(v, nodeID)) {
		return
	}
	count := clustervolume.RefusalOf(v, nodeID).GetCount()
	v.Refusals = slices.DeleteFunc(v.Refusals, func(r *api.AttachRefusal) bool { return r.NodeID == nodeID })
	if err != nil {
		v.Refusals = append(v.Refusals, &api.AttachRefusal{NodeID: nodeID, Count: count + 1, At: store.Timestamp(tx.Now()), Message: err.Error()})
		v.Refusals = v.Refusals[max(0, len(v.Refusals)-maxRefusals):]
	}
}

// forgetRefusals clears the refusals of a volume if it is time for that. Otherwise it returns that time, or zero if there are none.
func forgetRefusals(v *api.Volume, now time.Time) (next time.Time) {
	if len(v.Refusals) == 0 {
		return next
	}
	isStillTried := func(r *api.AttachRefusal) bool {
		return !clustervolume.Refuses(v, r.NodeID) && clustervolume.StatusOn(v, r.NodeID) != nil
	}
	last, memory := store.Time(v.Refusals[len(v.Refusals)-1].At), refusalMemory
	if slices.ContainsFunc(v.Refusals, isStillTried) {
		memory = countingMemory
	}
	if now.Before(last.Add(memory)) && !store.IsFuture(last, now) {
		return last.Add(memory)
	}
	v.Refusals = nil
	return next
}
