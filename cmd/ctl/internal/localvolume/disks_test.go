package localvolume

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"holdfast/api/holdfast"
)

func TestPruneOfALargeCluster(t *testing.T) {
	const nodes, limit = 500, 4 << 20
	images := slices.Repeat([]*holdfast.NodeImage{{ID: strings.Repeat("a", 71), Names: []string{strings.Repeat("b", 120)}}}, 100)
	surveyed := []*holdfast.NodeDisk{{NodeID: "has nothing to remove"}}
	for i := range nodes {
		surveyed = append(surveyed, &holdfast.NodeDisk{NodeID: strconv.Itoa(i), Selected: images})
	}

	asked := 0
	for _, r := range pruneRequests(holdfast.PruneRule{LocalImages: true}, surveyed) {
		asked += len(r.Nodes)
		if r.Size() > limit || !r.Rule.LocalImages {
			t.Errorf("a request has %d bytes, and the rule %v", r.Size(), r.Rule)
		}
	}
	if asked != nodes {
		t.Errorf("%d nodes are asked, want %d", asked, nodes)
	}
}
