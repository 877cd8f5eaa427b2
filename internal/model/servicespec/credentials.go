package servicespec

import (
	"bytes"

	"github.com/distribution/reference"

	"holdfast/api"
)

// WithoutCredentials returns the spec of a task without the credentials for the registry of its image, which clients may not see. The
// result shares the other fields with s.
func WithoutCredentials(s *api.TaskSpec) *api.TaskSpec {
	if s.GetContainer().GetPullOptions() == nil {
		return s
	}
	public, container := *s, *s.GetContainer()
	container.PullOptions = nil
	public.Runtime = &api.TaskSpec_Container{Container: &container}
	return &public
}

// MayHaveCredentials reports whether an encoded object may contain credentials for a registry. It looks for the tag of the field
// registry_auth, which has the number 64 and is a string. Other data may look the same.
func MayHaveCredentials(encoded []byte) bool { return bytes.Contains(encoded, []byte{0x82, 0x04}) }

// KeepCredentials gives a spec the credentials that an earlier one has for the registry of its image, unless it has others. Clients do not
// see credentials, so they cannot send them back with the rest. Another registry does not get them. spec must be a shallow copy of the
// caller's.
func KeepCredentials(spec, earlier *api.TaskSpec) {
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
