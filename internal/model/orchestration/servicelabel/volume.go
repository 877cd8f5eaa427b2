package servicelabel

import (
	"maps"
	"slices"
	"strconv"

	"holdfast/api"
)

// These labels have no field. They count on a service, on its containers and on a volume, since Compose files put them in all three places.
// So does Sticky with the value false.
const (
	CacheVolumes = prefix + "cache-volumes"
	ShareVolumes = prefix + "share-volumes"
)

// Ephemeral is the label of a node that becomes nobody's home.
const Ephemeral = prefix + "ephemeral"

// IsCache reports whether a service loses nothing if a task starts without the content of a mount.
func IsCache(service *api.ServiceSpec, t *api.TaskSpec, m *api.Mount) bool {
	return slices.ContainsFunc(placesOf(service, t, m), func(labels map[string]string) bool {
		return hasValue(labels[CacheVolumes], true) || hasValue(labels[Sticky], false)
	})
}

// IsShared reports whether a task and its successor may write to a mount at the same time.
func IsShared(service *api.ServiceSpec, t *api.TaskSpec, m *api.Mount) bool {
	return slices.ContainsFunc(placesOf(service, t, m), func(labels map[string]string) bool { return hasValue(labels[ShareVolumes], true) })
}

// IsEphemeral reports whether a node has the label Ephemeral. n may be nil.
func IsEphemeral(n *api.Node) bool {
	return n != nil && hasValue(n.Spec.Annotations.Labels[Ephemeral], true)
}

func placesOf(service *api.ServiceSpec, t *api.TaskSpec, m *api.Mount) []map[string]string {
	return []map[string]string{service.Annotations.Labels, t.GetContainer().GetLabels(), m.GetVolumeOptions().GetLabels()}
}

// hasValue reports whether the text of a label is a value. Ignored reports the texts that are neither.
func hasValue(text string, value bool) bool {
	if text == "" { // most labels are missing, and an error is not free
		return false
	}
	got, err := strconv.ParseBool(text)
	return err == nil && got == value
}

// MisplacedBesideVolumes is Misplaced for the labels of a container or of a volume.
func MisplacedBesideVolumes(labels map[string]string) []Finding {
	labels = maps.Clone(labels)
	maps.DeleteFunc(labels, func(label, text string) bool {
		isSwitch := label == CacheVolumes || label == ShareVolumes
		return (isSwitch && hasValue(text, true)) || ((isSwitch || label == Sticky) && hasValue(text, false))
	})
	return Misplaced(labels)
}
