package localvolume

import (
	"cmp"
	"context"
	"io"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/internal/cli/display"
)

// maxPruneBytes is the size from which the images of further nodes go into another request.
const maxPruneBytes = 1 << 20

// Survey returns the disks of nodes, in the order of their names.
func (c Calls) Survey(ctx context.Context, r *holdfast.SurveyDisks) ([]*holdfast.NodeDisk, error) {
	return c.onDisks(ctx, &holdfast.VolumeOperation{Operation: &holdfast.VolumeOperation_Survey{Survey: r}})
}

// Prune removes the images that a survey has selected. After an error, it returns the results of the nodes that had finished.
func (c Calls) Prune(ctx context.Context, rule holdfast.PruneRule, surveyed []*holdfast.NodeDisk) (done []*holdfast.NodeDisk, _ error) {
	for _, r := range pruneRequests(rule, surveyed) {
		disks, err := c.onDisks(ctx, &holdfast.VolumeOperation{Operation: &holdfast.VolumeOperation_Prune{Prune: r}})
		done = append(done, disks...)
		if err != nil {
			return done, err
		}
	}
	return done, nil
}

// pruneRequests divides the nodes with selected images among requests, so that a large cluster does not exceed the size of one.
func pruneRequests(rule holdfast.PruneRule, surveyed []*holdfast.NodeDisk) (requests []*holdfast.PruneImages) {
	for _, d := range surveyed {
		if len(d.Selected) == 0 {
			continue
		}
		if len(requests) == 0 || requests[len(requests)-1].Size() > maxPruneBytes {
			requests = append(requests, &holdfast.PruneImages{Rule: rule})
		}
		last := requests[len(requests)-1]
		last.Nodes = append(last.Nodes, &holdfast.NodeImages{NodeID: d.NodeID, Images: d.Selected})
	}
	return requests
}

func (c Calls) onDisks(ctx context.Context, o *holdfast.VolumeOperation) (disks []*holdfast.NodeDisk, _ error) {
	results, err := c.call(ctx, o, nil, io.Discard)
	for _, result := range results {
		if result.Disk != nil {
			disks = append(disks, result.Disk)
		}
	}

	slices.SortFunc(disks, func(a, b *holdfast.NodeDisk) int {
		return cmp.Or(display.CompareNames(a.Node, b.Node), cmp.Compare(a.NodeID, b.NodeID))
	})
	return disks, err
}
