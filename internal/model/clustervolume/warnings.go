package clustervolume

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"holdfast/api"
)

// BlockWarning is for a volume of the type block, which is the default of docker volume create.
const BlockWarning = "its type is block, and Docker does not let a container open such a device; for a file system, use --type mount"

// TopologyWarning names the keys of a volume's topology that no node has as a label, or returns "". The scheduler ignores these keys, and
// may choose a node that cannot reach the volume.
func TopologyWarning(v *api.Volume, nodes iter.Seq[*api.Node]) string {
	missing := map[string]bool{}
	for _, t := range slices.Concat(v.VolumeInfo.GetAccessibleTopology(), v.Spec.AccessibilityRequirements.GetRequisite()) {
		for key := range t.GetSegments() {
			missing[key] = true
		}
	}
	for n := range nodes {
		reported := CSIInfoOf(n, v).GetAccessibleTopology().GetSegments()
		maps.DeleteFunc(missing, func(key string, _ bool) bool {
			return n.Spec.Annotations.Labels[key] != "" || n.Description.GetEngine().GetLabels()[key] != "" || reported[key] != ""
		})
	}
	if len(missing) == 0 {
		return ""
	}
	keys := slices.Sorted(maps.Keys(missing))
	return fmt.Sprintf("its topology needs the node label %s, which no node has, so its tasks may get a node that cannot reach it; "+
		"to add the label: ctl node update --label-add %s=VALUE NODE", strings.Join(keys, ", "), keys[0])
}
