package departure

import (
	"fmt"
	"path"
	"slices"

	"holdfast/api"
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
