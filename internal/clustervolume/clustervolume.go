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
	state := "created"
	switch n := len(o.PublishStatus); {
	case o.PendingDelete:
		state = "pending deletion"
	case o.VolumeInfo == nil:
		state = "pending creation"
	case n == 1:
		state = "in use (1 node)"
	case n > 1:
		state = fmt.Sprintf("in use (%d nodes)", n)
	}
	if why := Failure(o); why != "" {
		return state + ": " + why
	}
	return state
}

// Failure returns why the last call of a volume's driver has failed, or "".
func Failure(o *api.Volume) string {
	why := o.Failure
	for _, status := range o.PublishStatus {
		why = cmp.Or(why, status.GetMessage())
	}
	return why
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
