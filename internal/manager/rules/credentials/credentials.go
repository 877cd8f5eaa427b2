// Package credentials passes the credentials for a registry on from one spec to the next.
package credentials

import (
	"github.com/distribution/reference"

	"holdfast/api"
)

// Keep gives a spec the credentials that an earlier one has for the registry of its image, unless it has others. Clients do not
// see credentials, so they cannot send them back with the rest. Another registry does not get them. spec must be a shallow copy of the
// caller's.
func Keep(spec, earlier *api.TaskSpec) {
	now, was := spec.GetContainer(), earlier.GetContainer()
	if was.GetPullOptions() == nil || now == nil || now.GetPullOptions().GetRegistryAuth() != "" {
		return
	}
	if registry := registryOf(now.Image); registry == "" || registry != registryOf(was.Image) {
		return
	}
	container := *now
	container.PullOptions = was.PullOptions.Copy()
	spec.Runtime = &api.TaskSpec_Container{Container: &container}
}

// registryOf returns the host of the registry that an image comes from, or "" if the image is not valid.
func registryOf(image string) string {
	named, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return ""
	}
	return reference.Domain(named)
}
