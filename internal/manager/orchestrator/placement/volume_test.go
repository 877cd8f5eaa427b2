package placement

import (
	"cmp"
	"fmt"
	"testing"

	"holdfast/api"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

func TestVolumeNeed(t *testing.T) {
	type setup struct {
		node   *api.Node
		volume *api.Volume
		mounts []*api.Mount
	}
	inZone := func(s *setup) {
		s.volume.VolumeInfo.AccessibleTopology = []*api.Topology{{Segments: map[string]string{"zone": "a"}}}
	}
	labelled := func(zone string) func(*setup) {
		return func(s *setup) { s.node.Spec.Annotations.Labels = map[string]string{"zone": zone} }
	}
	second := func(source string) func(*setup) {
		return func(s *setup) {
			s.mounts = append(s.mounts, &api.Mount{Type: api.Mount_CLUSTER, Source: source, Target: "/second"})
		}
	}
	reads := func(s *setup) { s.mounts[0].Readonly = true }
	sharing := func(mode api.VolumeAccessMode_Sharing) func(*setup) {
		return func(s *setup) { s.volume.Spec.AccessMode.Sharing = mode }
	}
	const writable = "volume data would be writable, because engines ignore readonly unless its sharing is readonly; "
	for name, c := range map[string]struct {
		changes []func(*setup)
		want    string
	}{
		"it fits":                {nil, "[data]"},
		"two volumes":            {[]func(*setup){second("other")}, "[data other]"},
		"a second one is absent": {[]func(*setup){second("none")}, "volume none does not exist; to create it: ctl volume create"},
		"a group has too few":    {[]func(*setup){second("group:g")}, tooFewVolumes.String()},
		"an empty group":         {[]func(*setup){second("group:x")}, "the group x has no volumes"},
		"no plugin":              {[]func(*setup){func(s *setup) { s.node.Description.CSIInfo = nil }}, "without the CSI plugin csi:latest"},
		"the node's limit": {
			[]func(*setup){second("other"), func(s *setup) { s.node.Description.CSIInfo[0].MaxVolumesPerNode = 1 }}, tooManyVolumes.String(),
		},
		"no node has the label": {[]func(*setup){inZone}, "[data]"},
		"in its zone":           {[]func(*setup){inZone, labelled("a")}, "[data]"},
		"in another zone":       {[]func(*setup){inZone, labelled("b")}, "outside the topology of the volume data"},
		"a reported zone comes first": {[]func(*setup){inZone, labelled("b"), func(s *setup) {
			s.node.Description.CSIInfo[0].AccessibleTopology = &api.Topology{Segments: map[string]string{"zone": "a"}}
		}}, "[data]"},
		"paused": {
			[]func(*setup){func(s *setup) { s.volume.Spec.Availability = api.VolumeSpec_PAUSE }}, "volume data has the availability pause",
		},
		"read-only": {
			[]func(*setup){func(s *setup) { s.volume.Spec.AccessMode.Sharing = api.VolumeAccessMode_READ_ONLY }},
			"volume data is read-only, but the mount is not",
		},
		"a reader of a read-only volume": {[]func(*setup){reads, sharing(api.VolumeAccessMode_READ_ONLY)}, "[data]"},
		"a reader of a writable volume":  {[]func(*setup){reads}, writable + "remove readonly from the mount"},
		"a reader beside a writer": {
			[]func(*setup){reads, sharing(api.VolumeAccessMode_ONE_WRITER)},
			writable + "if the program does not write, add the label holdfast.share-volumes=true",
		},
		"a subpath": {
			[]func(*setup){func(s *setup) { s.mounts[0].VolumeOptions = &api.Mount_VolumeOptions{Subpath: "a"} }},
			"volume data would be mounted whole, because engines ignore the subpath of a cluster volume; remove the subpath from the mount",
		},
	} {
		volume := func(name, group string) *api.Volume {
			return &api.Volume{ID: name, VolumeInfo: &api.VolumeInfo{}, Spec: api.VolumeSpec{
				Annotations: api.Annotations{Name: name}, Group: group, Driver: &api.Driver{Name: "csi"}, AccessMode: &api.VolumeAccessMode{},
			}}
		}
		s := &setup{
			node:   &api.Node{ID: "n", Description: &api.NodeDescription{CSIInfo: []*api.NodeCSIInfo{{PluginName: "csi:latest"}}}},
			volume: volume("data", "g"), mounts: []*api.Mount{{Type: api.Mount_CLUSTER, Source: "data", Target: "/data"}},
		}
		for _, change := range c.changes {
			change(s)
		}
		objects := storetest.New(t)
		if _, err := objects.Update(t.Context(), func(tx *store.Tx) error {
			_, first := store.Volumes.Create(tx, s.volume)
			_, other := store.Volumes.Create(tx, volume("other", ""))
			return cmp.Or(first, other)
		}); err != nil {
			t.Fatal(err)
		}
		nodes := newCluster(nil)
		nodes.setNode("n", s.node)
		spec := api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Mounts: s.mounts}}}
		need, reason := newVolumeUse(objects.Root()).needOf(nodes, &api.Task{Spec: spec})
		chosen, refused := need.on(nodes.host("n"))
		var ids []string
		for _, a := range chosen {
			ids = append(ids, a.ID)
		}
		if got := cmp.Or(reason, refused.String(), fmt.Sprint(ids)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
