package localvolumes

import (
	"encoding/json"
	"testing"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/image"
	"github.com/moby/moby/api/types/system"
	"github.com/moby/moby/api/types/volume"

	"holdfast/api/holdfast"
)

func TestBothFormsOfUsage(t *testing.T) {
	images := []image.Summary{{ID: "a", Size: 70, SharedSize: 40}, {ID: "b", Size: 70, SharedSize: 40}}
	containers := []container.Summary{{SizeRw: 5}, {SizeRw: -1}}
	volumes := []volume.Volume{
		{Name: "data", Driver: "local", UsageData: &volume.UsageData{Size: 9}},
		{Name: "share", Driver: "local", Options: map[string]string{"type": "nfs"}, UsageData: &volume.UsageData{Size: -1}},
	}
	want := &holdfast.NodeDisk{
		Images:     &holdfast.DiskUsage{Count: 2, Bytes: 100},
		Containers: &holdfast.DiskUsage{Count: 2, Bytes: 5},
		Volumes:    &holdfast.DiskUsage{Count: 1, Bytes: 9},
	}

	for name, answer := range map[string]any{
		"before API 1.52": map[string]any{"LayersSize": 100, "Images": images, "Containers": containers, "Volumes": volumes},
		"since API 1.52": system.DiskUsage{
			ImageUsage:     &image.DiskUsage{TotalSize: 100, Items: images},
			ContainerUsage: &container.DiskUsage{Items: containers},
			VolumeUsage:    &volume.DiskUsage{Items: volumes},
		},
	} {
		encoded, err := json.Marshal(answer)
		if err != nil {
			t.Fatal(err)
		}
		var u usage
		err = json.Unmarshal(encoded, &u)
		got := &holdfast.NodeDisk{}
		u.describe(got)
		if err != nil || !got.Equal(want) {
			t.Errorf("%s: got %v and %v", name, got, err)
		}
	}
}
