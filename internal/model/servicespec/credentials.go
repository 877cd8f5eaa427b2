package servicespec

import (
	"bytes"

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
