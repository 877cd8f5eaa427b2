package gallery

import (
	"strings"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api/holdfast"
)

// disksFor answers a survey or a prune. A survey of all nodes meets one that is down, and a prune meets an image that is needed again.
func disksFor(o *holdfast.VolumeOperation, began time.Time) []*holdfast.NodeDisk {
	image := func(digits string, days int, frees int64, names ...string) *holdfast.NodeImage {
		arrived := began.Add(-time.Duration(days*24+12) * time.Hour)
		return &holdfast.NodeImage{
			ID: "sha256:" + strings.Repeat(digits, 8), Names: names, Bytes: 310 << 20, Frees: frees,
			ArrivedAt: &types.Timestamp{Seconds: arrived.Unix()},
		}
	}
	d := &holdfast.NodeDisk{NodeID: "a", Node: "host10", Selected: []*holdfast.NodeImage{
		image("5d0b83ee", 94, 42<<20, "example/report@sha256:"+strings.Repeat("3a741dcc", 8)),
		image("937b4b81", 30, 310<<20, "example/report:2", "example/report:stable"),
		image("c6249e54", 12, 310<<20, "example/import:7"),
	}}
	if o.GetPrune() != nil {
		d.Kept = []*holdfast.KeptImage{{Image: d.Selected[2], Reason: "a service or a rollback needs it"}}
		d.Selected = d.Selected[:2]
		return []*holdfast.NodeDisk{d}
	}

	d.Local = 2
	d.Images = &holdfast.DiskUsage{Count: 14, Bytes: 3400 << 20}
	d.Containers = &holdfast.DiskUsage{Count: 9, Bytes: 18 << 20}
	d.Volumes = &holdfast.DiskUsage{Count: 1, Bytes: 412 << 20}
	if len(o.GetSurvey().NodeIDs) > 0 {
		return []*holdfast.NodeDisk{d}
	}
	return []*holdfast.NodeDisk{d, {NodeID: "b", Node: "host3", Error: "node host3: is down", Hint: "check the node: ctl node ls"}}
}
