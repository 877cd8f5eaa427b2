package peers

import (
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/manager/state"
)

func TestWhatMayUseAFullDisk(t *testing.T) {
	service := func(image string, replicas uint64) *api.Service {
		return &api.Service{Spec: api.ServiceSpec{
			Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: image}}},
			Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: replicas}},
		}}
	}
	deleting := func(finalizers ...string) *api.Resource {
		return &api.Resource{Finalizers: finalizers, DeletedAt: &types.Timestamp{Seconds: 1}}
	}
	type changes = []state.Change
	web := service("web:1", 2)
	release := &api.Release{Request: make([]byte, 1000)}
	config := &api.Config{ID: "config"}

	// Each disk has less room than the one before. A constant is the number of disks to which a write is admitted.
	disks := []*holdfast.DiskState{{FreeBytes: 10 << 20}, {RootBytes: 10 << 20}, {FreeBytes: 1000, RootBytes: 1000}}
	const never, withFreeSpace, withRootsReserve, always = 0, 1, 2, 3

	for name, c := range map[string]struct {
		changes  changes
		goesBack bool
		want     int
	}{
		"a creation":                      {changes{{New: config}}, false, never},
		"an update":                       {changes{{Old: web, New: service("web:2", 2)}}, false, never},
		"scaling up":                      {changes{{Old: web, New: service("web:1", 3)}}, false, never},
		"an update that also scales down": {changes{{Old: web, New: service("web:2", 1)}}, false, never},
		"a creation beside scaling down":  {changes{{Old: web, New: service("web:1", 1)}, {New: config}}, false, never},
		"the restore of a removed object": {changes{{New: web}}, true, never},
		"a replacement":                   {changes{{Old: config}, {New: config}}, false, withFreeSpace},
		"scaling down":                    {changes{{Old: web, New: service("web:1", 0)}}, false, withRootsReserve},
		"a release that scales down":      {changes{{Old: web, New: service("web:1", 0)}, {New: release}}, false, withRootsReserve},
		"a rollback":                      {changes{{Old: web, New: service("web:0", 2)}}, true, withRootsReserve},
		"a rollback that recreates":       {changes{{New: web}, {New: release}}, true, withRootsReserve},
		"a removal that keeps a release":  {changes{{Old: web}, {Old: release, New: release}}, false, withRootsReserve},
		"the removal of a volume":         {changes{{Old: &api.Volume{}, New: &api.Volume{PendingDelete: true}}}, false, withRootsReserve},
		"the mark of a resource":          {changes{{Old: &api.Resource{}, New: deleting("cloud")}}, false, withRootsReserve},
		"the release of a finalizer":      {changes{{Old: deleting("cloud"), New: deleting()}}, false, withRootsReserve},
		"an update of a marked resource":  {changes{{Old: deleting("cloud"), New: deleting("cloud")}}, false, never},
		"a plain removal":                 {changes{{Old: web}}, false, always},
		"a change of a node":              {changes{{Old: &api.Node{}, New: &api.Node{}}}, false, always},
	} {
		for i, disk := range disks {
			if got := demandOf(state.Request{GoesBack: c.goesBack}, c.changes, false).fits(disk); got != (i < c.want) {
				t.Errorf("%s is admitted with %v: %t", name, disk, got)
			}
		}
	}
}
