package task

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"time"

	"holdfast/api"
)

// HasLocalVolume reports whether tasks with a spec keep data in a named volume that only their node has.
func HasLocalVolume(spec *api.TaskSpec) bool {
	return slices.ContainsFunc(spec.GetContainer().GetMounts(), isLocalVolume)
}

// LocalVolumes returns the names of these volumes, which may be templates.
func LocalVolumes(spec *api.TaskSpec) (names []string) {
	for _, m := range spec.GetContainer().GetMounts() {
		if isLocalVolume(m) && !slices.Contains(names, m.Source) {
			names = append(names, m.Source)
		}
	}
	return names
}

// SharesVolumes reports whether all tasks with a spec use the same volumes if they run on one node. A template can give each its own.
func SharesVolumes(spec *api.TaskSpec) bool {
	return !slices.ContainsFunc(spec.GetContainer().GetMounts(), func(m *api.Mount) bool {
		return isLocalVolume(m) && strings.Contains(m.Source, ".Task")
	})
}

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

func isLocalVolume(m *api.Mount) bool {
	driver := m.GetVolumeOptions().GetDriverConfig()
	named := m.GetType() == api.Mount_VOLUME && m.GetSource() != ""
	// The driver "local" also mounts file systems that all nodes share, or that keep nothing.
	elsewhere := slices.Contains([]string{"nfs", "nfs4", "cifs", "smb3", "ceph", "glusterfs", "tmpfs"}, driver.GetOptions()["type"])
	return named && cmp.Or(driver.GetName(), "local") == "local" && !elsewhere
}

// noticeTime is how long a node may have been silent before the managers marked it as down.
const noticeTime = time.Minute

// Heir returns the node that has taken the place of a slot's home, or nil. That is the only ready node with the home's hostname, after
// the home has left the cluster or was removed. home is nil in the latter case. nodes are the engines of the cluster.
func Heir(home *api.Node, hostname string, nodes iter.Seq[*api.Node]) *api.Node {
	hostname = cmp.Or(home.GetDescription().GetHostname(), hostname)
	if hostname == "" || home != nil && home.Status.State != api.NodeStatus_DOWN {
		return nil
	}
	var heir *api.Node
	for n := range nodes {
		if n.Status.State != api.NodeStatus_READY || n.Description.GetHostname() != hostname {
			continue
		}
		if heir != nil {
			return nil
		}
		heir = n
	}
	if heir == nil || home != nil && !hasJoinedAgain(home, heir) {
		return nil
	}
	return heir
}

// hasJoinedAgain reports whether n is the same machine as the node that is down. It must have joined later, and either have the same
// address or have joined after the other node fell silent. If both were up at the same time, they are two machines with one hostname.
func hasJoinedAgain(down, n *api.Node) bool {
	joined, silent := n.Meta.CreatedAt.GetSeconds(), cmp.Or(down.Status.Since, down.Meta.UpdatedAt).GetSeconds()
	isLater := n.Meta.CreatedVersion.Index > down.Meta.CreatedVersion.Index
	sameAddress := n.Status.Addr != "" && n.Status.Addr == down.Status.Addr
	return isLater && (sameAddress || time.Duration(silent-joined)*time.Second <= noticeTime)
}
