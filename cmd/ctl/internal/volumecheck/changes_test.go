package volumecheck

import (
	"strings"
	"testing"

	"holdfast/api"
)

// mounting returns a spec that has the volume "data" at some paths.
func mounting(paths string) *api.ServiceSpec {
	container := &api.ContainerSpec{}
	for path := range strings.FieldsSeq(paths) {
		container.Mounts = append(container.Mounts, &api.Mount{Type: api.Mount_VOLUME, Source: "data", Target: path})
	}
	return &api.ServiceSpec{Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: container}}}
}

func TestVolumeAtSeveralPaths(t *testing.T) {
	for _, c := range []struct {
		from, to          string
		replaced, dropped int
	}{
		{from: "/a", to: "/a /b"},
		{from: "/a", to: "/b", replaced: 1},
		{from: "/a /b", to: "/a /c", replaced: 1},
		{from: "/a /b", to: "/a/", dropped: 1},
		{from: "/a /b", dropped: 2},
	} {
		old, spec := mounting(c.from), mounting(c.to)
		if replaced, dropped := Replaced(old, spec), Dropped(old, spec); len(replaced) != c.replaced || len(dropped) != c.dropped {
			t.Errorf("%+v: got %q and %q", c, replaced, dropped)
		}
	}
}
