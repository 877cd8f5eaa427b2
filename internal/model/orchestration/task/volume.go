package task

import (
	"cmp"
	"slices"
	"strings"

	"holdfast/api"
)

// HasLocalVolume reports whether a spec has a mount for which IsLocalVolume holds.
func HasLocalVolume(spec *api.TaskSpec) bool {
	return slices.ContainsFunc(spec.GetContainer().GetMounts(), IsLocalVolume)
}

// IsPerSlot reports whether a template gives each slot another source for a mount.
func IsPerSlot(m *api.Mount) bool { return strings.Contains(m.GetSource(), ".Task.Slot") }

// WriteToSameVolume reports whether two tasks of one slot can both write to one volume or bind mount.
func WriteToSameVolume(a, b *api.TaskSpec) bool {
	isWritable := func(m *api.Mount) bool {
		return m.GetSource() != "" && !m.Readonly && !strings.Contains(m.Source, ".Task.ID")
	}
	return slices.ContainsFunc(a.GetContainer().GetMounts(), func(ofA *api.Mount) bool {
		return isWritable(ofA) && slices.ContainsFunc(b.GetContainer().GetMounts(), func(ofB *api.Mount) bool {
			return isWritable(ofB) && ofA.Type == ofB.Type && ofA.Source == ofB.Source
		})
	})
}

// IsLocalVolume reports whether a mount is a named volume that only its node has, and that outlasts its task.
func IsLocalVolume(m *api.Mount) bool {
	driver := m.GetVolumeOptions().GetDriverConfig()
	named := m.GetType() == api.Mount_VOLUME && m.GetSource() != ""
	// The driver "local" also mounts file systems that all nodes share, or that keep nothing.
	elsewhere := slices.Contains([]string{"nfs", "nfs4", "cifs", "smb3", "ceph", "glusterfs", "tmpfs"}, driver.GetOptions()["type"])
	isPerTask := strings.Contains(m.GetSource(), ".Task.ID") || strings.Contains(m.GetSource(), ".Task.Name")
	return named && !isPerTask && cmp.Or(driver.GetName(), "local") == "local" && !elsewhere
}
