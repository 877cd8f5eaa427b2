package kinds

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/cli/holds"
	"holdfast/internal/wire/clusterformat"
)

// FieldCopying has the value "true" while a local volume is being copied.
const FieldCopying = "copying"

func localVolume() Description[*api.LocalVolume] {
	return Description[*api.LocalVolume]{
		Since:    clusterformat.LocalVolumes,
		ReadOnly: true, // written when a task is assigned
		Passing:  true,
		Fields: []Field[*api.LocalVolume]{
			{Name: "node", Values: func(v *api.LocalVolume) []string { return one(v.NodeID) }},
			{Name: "writer", Values: writingServices},
			{Name: FieldCopying, Values: whileHeld},
		},
		State: StateOfCopy,
		Columns: []Column[*api.LocalVolume]{
			{"NODE", holds.Name, NodeOfCopy},
			{"COPY", holds.Text, StateOfCopy},
			{"WRITERS", holds.Text, writingSlots},
			created[*api.LocalVolume](),
		},
	}
}

// NodeOfCopy returns what users call the node that has a copy of a local volume. That node may have been removed.
func NodeOfCopy(v *api.LocalVolume) string { return cmp.Or(v.Hostname, v.NodeID) }

// StateOfCopy returns "current", "earlier" or "incomplete".
func StateOfCopy(v *api.LocalVolume) string {
	switch {
	case v.Incomplete:
		return "incomplete"
	case v.Earlier:
		return "earlier"
	}
	return "current"
}

func whileHeld(v *api.LocalVolume) []string {
	if v.Hold == nil {
		return nil
	}
	return one("true")
}

func writingServices(v *api.LocalVolume) []string {
	return unique(len(v.Writers), func(i int) string { return v.Writers[i].Service })
}

func writingSlots(v *api.LocalVolume) string {
	var names []string
	for _, w := range v.Writers {
		names = append(names, WriterName(w))
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

// WriterName returns SERVICE.SLOT, or only the service if that has no slots.
func WriterName(w api.LocalVolume_Writer) string {
	return strings.TrimSuffix(fmt.Sprintf("%s.%d", w.Service, w.Slot), ".0")
}
