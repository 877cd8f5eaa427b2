package volumes

import (
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/model/clustervolume"
	"holdfast/manager/state/store"
)

// The pause between two attempts may have grown to its limit before the driver begins to refuse the node.
func TestRefusalsAreCountedAcrossTheLongestPause(t *testing.T) {
	at := time.Unix(1000, 0)
	for count, wantKept := range map[uint32]bool{1: true, clustervolume.MaxRefusals: false} {
		v := &api.Volume{
			PublishStatus: []*api.VolumePublishStatus{{NodeID: "n", State: attaching}},
			Refusals:      []*api.AttachRefusal{{NodeID: "n", Count: count, At: store.Timestamp(at)}},
		}
		if forgetRefusals(v, at.Add(2*maxPause)); (len(v.Refusals) > 0) != wantKept {
			t.Errorf("after %d refusals: got %v", count, v.Refusals)
		}
	}
}
