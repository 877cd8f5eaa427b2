package kinds

import (
	"cmp"
	"fmt"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
)

func volume() Description[*api.Volume] {
	return Description[*api.Volume]{
		UniqueNames: true,
		Fields: []Field[*api.Volume]{
			{Name: "group", Values: func(o *api.Volume) []string { return one(o.Spec.Group) }},
			{Name: "driver", Values: func(o *api.Volume) []string { return one(o.Spec.Driver.GetName()) }},
			{Name: FieldVolumeNode, Values: volumeNodes, Scan: true},
		},
		Columns: []Column[*api.Volume]{
			{"GROUP", func(o *api.Volume) string { return o.Spec.Group }},
			{"DRIVER", func(o *api.Volume) string { return o.Spec.Driver.GetName() }},
			{"AVAILABILITY", func(o *api.Volume) string { return Word(o.Spec.Availability) }},
			{"STATUS", VolumeStatus},
		},
		Check: checkVolume,
	}
}

// FieldVolumeNode is the field with the IDs of the nodes on which a volume has a status.
const FieldVolumeNode = "node"

func volumeNodes(o *api.Volume) []string {
	return unique(len(o.PublishStatus), func(i int) string { return o.PublishStatus[i].GetNodeID() })
}

// VolumeStatus describes the state of a volume in the words of "docker volume ls --cluster", followed by its failure.
func VolumeStatus(o *api.Volume) string {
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
	if why := VolumeFailure(o); why != "" {
		return state + ": " + why
	}
	return state
}

// VolumeFailure returns why the last call of a volume's driver has failed, or "".
func VolumeFailure(o *api.Volume) string {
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

// VolumeStatusOn returns the status of a volume on a node, or nil. v may be nil.
func VolumeStatusOn(v *api.Volume, nodeID string) *api.VolumePublishStatus {
	for _, status := range v.GetPublishStatus() {
		if status.GetNodeID() == nodeID {
			return status
		}
	}
	return nil
}

func checkVolume(v View, old, now *api.Volume) error {
	if now == nil {
		for t := range v.Having(holdfast.Kind_KIND_TASK, "volume", old.ID) {
			return errkind.New(errkind.Refused, "is used by the task %s", t.GetID()).
				WithHint("remove or change the services that use it first")
		}
		return nil
	}
	if old != nil { // in the spec, only the labels and the availability can change
		same := now.Spec
		same.Annotations.Labels, same.Availability = old.Spec.Annotations.Labels, old.Spec.Availability
		if !same.Equal(&old.Spec) {
			return errkind.Field("spec", "cannot be changed, except for its labels and availability")
		}
		return nil
	}
	switch {
	case now.Spec.Driver.GetName() == "":
		return errkind.Field("spec.driver.name", "is empty")
	case now.Spec.AccessMode.GetAccessType() == nil:
		return errkind.Field("spec.access_mode.access_type", "is empty").WithHint("set either block or mount")
	}
	for _, s := range now.Spec.Secrets {
		if v.Lookup(holdfast.Kind_KIND_SECRET, s.Secret) != nil {
			continue
		}
		found := false
		for range v.Having(holdfast.Kind_KIND_SECRET, FieldName, strings.ToLower(s.Secret)) {
			found = true
		}
		if !found {
			return errkind.Field("spec.secrets", "secret %s not found", s.Secret).WithHint("create the secret first")
		}
	}
	return nil
}
