package diagnosis

import (
	"context"
	"path"
	"slices"

	"github.com/moby/moby/api/types/mount"

	"holdfast/api"
	"holdfast/api/holdfast"
)

// AnonymousVolumes asks an engine for the paths at which the container of a task can write to an anonymous volume. Only the engine knows
// those that the image declares.
func AnonymousVolumes(ctx context.Context, c holdfast.ContainersClient, t *api.Task) (paths []string, _ error) {
	found, err := inspect(ctx, c, t, func(string) {})
	for _, m := range found.Mounts {
		isNamed := func(asked *api.Mount) bool {
			return asked.GetSource() != "" && path.Clean(asked.Target) == m.Destination
		}
		if m.Type == mount.TypeVolume && m.RW && !slices.ContainsFunc(t.Spec.GetContainer().GetMounts(), isNamed) {
			paths = append(paths, m.Destination)
		}
	}
	return paths, err
}
