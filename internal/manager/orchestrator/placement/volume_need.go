package placement

import (
	"cmp"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/model/clustervolume"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/orchestration/taskreason"
	"holdfast/manager/state/store"
)

// volumeNeed is the cluster volumes from which one task can choose, in one batch.
type volumeNeed struct {
	*volumeUse
	cluster *cluster
	task    *api.Task
	mounts  []*api.Mount
	choices [][]offer       // for each of the mounts
	labels  map[string]bool // whether any node has a label
}

// needOf returns what a task can choose from, or the reason why it must wait, whatever nodes there are.
func (u *volumeUse) needOf(c *cluster, t *api.Task) (_ *volumeNeed, reason string) {
	n := &volumeNeed{volumeUse: u, cluster: c, task: t, mounts: task.ClusterMounts(&t.Spec), labels: map[string]bool{}}
	for _, m := range n.mounts {
		offers, reason := u.offers(t, m)
		if reason != "" {
			return nil, reason
		}
		n.choices = append(n.choices, offers)
	}
	return n, ""
}

// on returns the volumes that the task gets on a node, or why the node cannot have them all. n may be nil.
func (n *volumeNeed) on(h *host) (chosen []*api.VolumeAttachment, _ refusal) {
	if n == nil {
		return nil, accepted
	}
	for i, m := range n.mounts {
		var why refusal
		at := slices.IndexFunc(n.choices[i], func(o offer) bool {
			// Two mounts of one group ask for two volumes.
			isTaken := slices.ContainsFunc(chosen, func(a *api.VolumeAttachment) bool { return a.ID == o.ID })
			if isTaken && m.Source == task.GroupPrefix+o.Spec.Group {
				return false
			}
			refused := n.refuses(h, o, chosen)
			why = cmp.Or(why, refused)
			return refused == accepted
		})
		if at < 0 {
			return nil, cmp.Or(why, tooFewVolumes)
		}
		chosen = append(chosen, &api.VolumeAttachment{ID: n.choices[i][at].ID, Source: m.Source, Target: m.Target})
	}
	return chosen, accepted
}

// refuses returns why a node cannot have a volume beside those that were chosen for the same task.
func (n *volumeNeed) refuses(h *host, o offer, chosen []*api.VolumeAttachment) refusal {
	switch info, name := clustervolume.CSIInfoOf(h.node.Node, o.Volume), o.Spec.Annotations.Name; {
	case info == nil:
		return refusal(taskreason.Plugin).with("CSI " + clustervolume.PluginName(o.Spec.Driver.GetName()))
	case !n.reaches(h, info, o.VolumeInfo.AccessibleTopology):
		return refusal(taskreason.Topology).with(name)
	case clustervolume.Refuses(o.Volume, h.id):
		return refusal(taskreason.DriverRefuses).with(name)
	case o.node != "" && o.node != h.id:
		return refusal(taskreason.VolumeElsewhere).with(name)
	case info.MaxVolumesPerNode > 0 && n.countWith(h, o.Volume, chosen) > info.MaxVolumesPerNode:
		return tooManyVolumes
	}
	return accepted
}

// reaches reports whether a node is in one of the topologies of a volume. Engines do not report their topology, so the node's labels take
// its place. A key that no node has as a label is ignored, as all keys are in Swarm.
func (n *volumeNeed) reaches(h *host, info *api.NodeCSIInfo, topologies []*api.Topology) bool {
	reported := info.AccessibleTopology.GetSegments()
	return len(topologies) == 0 || slices.ContainsFunc(topologies, func(t *api.Topology) bool {
		for key, want := range t.GetSegments() {
			if len(reported) > 0 && reported[key] != want || len(reported) == 0 && n.isLabel(key) && labelOf(h, key) != want {
				return false
			}
		}
		return true
	})
}

func (n *volumeNeed) isLabel(key string) bool {
	if _, known := n.labels[key]; !known {
		n.labels[key] = slices.ContainsFunc(n.cluster.engines.Items(), func(h *host) bool { return labelOf(h, key) != "" })
	}
	return n.labels[key]
}

func labelOf(h *host, key string) string {
	return cmp.Or(h.node.Spec.Annotations.Labels[key], h.node.Description.GetEngine().GetLabels()[key])
}

// countWith returns how many volumes of one driver the tasks on a node would have, with v and the chosen ones. The task's own slot does not
// count, because it gives its volumes up.
func (n *volumeNeed) countWith(h *host, v *api.Volume, chosen []*api.VolumeAttachment) (count int64) {
	driver := clustervolume.PluginName(v.Spec.Driver.GetName())
	for _, other := range n.allVolumes() {
		isChosen := other.ID == v.ID || slices.ContainsFunc(chosen, func(a *api.VolumeAttachment) bool { return a.ID == other.ID })
		isHere := func(t *api.Task) bool { return t.NodeID == h.id && task.KeepsVolumes(t, n.task) }
		if clustervolume.PluginName(other.Spec.Driver.GetName()) == driver && (isChosen || slices.ContainsFunc(n.usersOf(other.ID), isHere)) {
			count++
		}
	}
	return count
}

func (u *volumeUse) allVolumes() []*api.Volume {
	const everything = "" // no mount has an empty source
	if _, known := u.sources[everything]; !known {
		u.sources[everything], _ = store.Volumes.FindAll(u.tx, store.All()) // it needs no index
	}
	return u.sources[everything]
}

// attachedHost returns a node that has the best single-node volume of the first mount and can have the task, or nil. The task starts sooner
// there. n may be nil.
func (n *volumeNeed) attachedHost(d *demand, now time.Time) *host {
	if n == nil || !task.IsSingleNode(n.choices[0][0].Volume) {
		return nil
	}
	for _, status := range n.choices[0][0].PublishStatus {
		h := n.cluster.host(status.NodeID)
		if status.State == api.VolumePublishStatus_PUBLISHED && h.refuses(d) == accepted && !n.cluster.failures.avoid(h, d, now) {
			return h
		}
	}
	return nil
}
