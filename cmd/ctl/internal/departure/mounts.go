package departure

import (
	"fmt"
	"path"
	"slices"

	"holdfast/api"
	"holdfast/internal/orchestration/servicelabel"
)

// ChangedVolumes describes each mount path at which a spec replaces a named volume with another one. old may be nil.
func ChangedVolumes(old, spec *api.ServiceSpec) (changes []string) {
	if old == nil {
		return nil
	}
	before := old.Task.GetContainer().GetMounts()
	for _, m := range spec.Task.GetContainer().GetMounts() {
		i := slices.IndexFunc(before, func(other *api.Mount) bool { return path.Clean(other.Target) == path.Clean(m.Target) })
		if i >= 0 && isNamedVolume(before[i]) && isNamedVolume(m) && before[i].Source != m.Source {
			changes = append(changes, fmt.Sprintf("service %s: the volume at %s changes from %s to %s, and the data is not copied",
				spec.Annotations.Name, m.Target, before[i].Source, m.Source))
		}
	}
	return changes
}

func isNamedVolume(m *api.Mount) bool {
	return (m.Type == api.Mount_VOLUME || m.Type == api.Mount_CLUSTER) && m.Source != ""
}

// DroppedVolumes describes each mount path at which a spec no longer has a named volume. old may be nil.
func DroppedVolumes(old, spec *api.ServiceSpec) (changes []string) {
	if old == nil || servicelabel.HasCacheVolumes(old) {
		return nil
	}
	for _, m := range old.Task.GetContainer().GetMounts() {
		takesItsPlace := func(other *api.Mount) bool {
			return isNamedVolume(other) && path.Clean(other.Target) == path.Clean(m.Target)
		}
		if isNamedVolume(m) && !slices.ContainsFunc(spec.Task.GetContainer().GetMounts(), takesItsPlace) {
			changes = append(changes, fmt.Sprintf("service %s: the volume %s is no longer mounted at %s", spec.Annotations.Name, m.Source, m.Target))
		}
	}
	return changes
}
