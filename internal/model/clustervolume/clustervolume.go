// Package clustervolume reads the state of a cluster volume: where it is attached, which plugin it needs, and why a call has failed.
package clustervolume

import (
	"cmp"
	"fmt"
	"strings"

	"holdfast/api"
)

// Status describes the state of a volume in the words of "docker volume ls --cluster", followed by its failure.
func Status(o *api.Volume) string {
	state := State(o)
	switch n := countUsed(o); {
	case state != inUse:
	case n == 1:
		state += " (1 node)"
	default:
		state += fmt.Sprintf(" (%d nodes)", n)
	}
	if why := Failure(o); why != "" {
		return state + ": " + why
	}
	return state
}

const inUse = "in use"

// State is Status without the number of nodes and the failure.
func State(o *api.Volume) string {
	switch {
	case o.PendingDelete:
		return "pending deletion"
	case o.VolumeInfo == nil:
		return "pending creation"
	case countUsed(o) > 0:
		return inUse
	}
	return "created"
}

// countUsed returns the number of nodes that have a volume, as far as the managers know.
func countUsed(o *api.Volume) (n int) {
	for _, status := range o.PublishStatus {
		if IsUsed(status) {
			n++
		}
	}
	return n
}

// IsUsed reports whether the driver has attached a volume to a node, and not detached it yet. After a restore, other nodes have a status
// only because they might have got the volume.
func IsUsed(status *api.VolumePublishStatus) bool {
	if status.GetRevision() == Restored {
		return status.State == api.VolumePublishStatus_PUBLISHED
	}
	return status.GetState() != api.VolumePublishStatus_PENDING_PUBLISH
}

// Failure returns why the last call of a volume's driver has failed, or "".
func Failure(o *api.Volume) string {
	why := o.Failure
	for _, status := range o.PublishStatus {
		why = cmp.Or(why, status.GetMessage())
	}
	if n := len(o.Refusals); n > 0 && countUsed(o) == 0 { // no node has got it in their place
		why = cmp.Or(why, o.Refusals[n-1].GetMessage())
	}
	return why
}

// MaxRefusals is how often a driver may refuse a node before a task tries another one.
const MaxRefusals = 3

// RefusalOf returns the record of a node that the driver of a volume has refused lately, or nil.
func RefusalOf(v *api.Volume, nodeID string) *api.AttachRefusal {
	for _, r := range v.Refusals {
		if r.GetNodeID() == nodeID {
			return r
		}
	}
	return nil
}

// Refuses reports whether tasks with a volume must avoid a node for now.
func Refuses(v *api.Volume, nodeID string) bool {
	return RefusalOf(v, nodeID).GetCount() >= MaxRefusals
}

// PluginName returns the name of a plugin with its tag, as engines report it.
func PluginName(name string) string {
	if strings.ContainsAny(name[strings.LastIndex(name, "/")+1:], ":@") {
		return name
	}
	return name + ":latest"
}

// CSIInfoOf returns what a node reports about the driver of a volume, or nil if it does not have the driver. n may be nil.
func CSIInfoOf(n *api.Node, v *api.Volume) *api.NodeCSIInfo {
	driver := PluginName(v.Spec.Driver.GetName())
	for _, info := range n.GetDescription().GetCSIInfo() {
		if PluginName(info.GetPluginName()) == driver {
			return info
		}
	}
	return nil
}

// StatusOn returns the status of a volume on a node, or nil. v may be nil.
func StatusOn(v *api.Volume, nodeID string) *api.VolumePublishStatus {
	for _, status := range v.GetPublishStatus() {
		if status.GetNodeID() == nodeID {
			return status
		}
	}
	return nil
}
