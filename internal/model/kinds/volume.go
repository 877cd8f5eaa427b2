package kinds

import (
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/clustervolume"
	"holdfast/internal/model/errcode"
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
			{"GROUP", holds.Text, func(o *api.Volume) string { return o.Spec.Group }},
			{"DRIVER", holds.Text, func(o *api.Volume) string { return o.Spec.Driver.GetName() }},
			{"AVAILABILITY", holds.Text, func(o *api.Volume) string { return display.Word(o.Spec.Availability) }},
			{"STATUS", holds.Essential, clustervolume.Status},
		},
		Check: checkVolume,
	}
}

// FieldVolumeNode is the field with the IDs of the nodes on which a volume has a status.
const FieldVolumeNode = "node"

func volumeNodes(o *api.Volume) []string {
	return unique(len(o.PublishStatus), func(i int) string { return o.PublishStatus[i].GetNodeID() })
}

func checkVolume(v View, old, now *api.Volume) error {
	if now == nil {
		for t := range v.Having(holdfast.Kind_KIND_TASK, "volume", old.ID) {
			return errcode.VolumeInUse.New(t.GetID()).WithHint("remove or change the services that use it first")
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
		return errcode.Empty.At("spec.driver.name")
	case now.Spec.AccessMode == nil:
		return errcode.Empty.At("spec.access_mode").WithHint("set either block or mount")
	case now.Spec.AccessMode.GetAccessType() == nil:
		return errcode.Empty.At("spec.access_mode.access_type").WithHint("set either block or mount")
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
			return errcode.SecretNotFound.At("spec.secrets", s.Secret).WithHint("create the secret first")
		}
	}
	return nil
}
