package metrics_test

import (
	"strings"
	"testing"

	"holdfast/api"
)

func TestVolumes(t *testing.T) {
	statuses := []*api.VolumePublishStatus{{NodeID: "a", State: api.VolumePublishStatus_PUBLISHED}, {NodeID: "b", Message: "busy"}}
	for state, c := range map[string]struct {
		volume               api.Volume
		attachments, failing string
	}{
		"pending creation": {api.Volume{Failure: "no space"}, "0", "1"},
		"created":          {api.Volume{VolumeInfo: &api.VolumeInfo{}, PublishStatus: statuses[1:]}, "1", "1"},
		"pending deletion": {api.Volume{VolumeInfo: &api.VolumeInfo{}, PendingDelete: true}, "0", "0"},
		"in use": {
			api.Volume{VolumeInfo: &api.VolumeInfo{}, PublishStatus: statuses},
			"2", "1",
		},
	} {
		v := &c.volume
		v.ID, v.Spec = "v", api.VolumeSpec{Annotations: api.Annotations{Name: "data"}, Driver: &api.Driver{Name: "csi"}}
		const labels = `{driver="csi",id="v",volume="data"} `
		checkLines(t, scraper(t, true, v.Copy())(), "volume_attachments"+labels+c.attachments, "volume_failing"+labels+c.failing,
			`volume_state{availability="active",driver="csi",id="v",state="`+state+`",volume="data"} 1`)
		if strings.Contains(scraper(t, false, v.Copy())(), "holdfast_volume_") {
			t.Error("a manager that is not the leader reports volumes")
		}
	}
}
