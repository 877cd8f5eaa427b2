package rules

import (
	"github.com/distribution/reference"

	"holdfast/api"
)

// unredacted returns a shallow copy of a service that a client has sent as a whole, with everything that the client could not read. It
// is the inverse of the kind's Redact: a service that is written back as it was read must equal the stored one, or the write would lose
// data, and count as a change that a scope does not allow.
func unredacted(given, stored *api.Service) api.Service {
	s := *given
	KeepCredentials(&s.Spec.Task, &stored.Spec.Task)
	if s.PreviousSpec != nil {
		origin := &stored.Spec // a controller has replaced the spec, and made it the previous one
		if stored.PreviousSpec != nil && s.PreviousSpecVersion.Equal(stored.PreviousSpecVersion) {
			origin = stored.PreviousSpec
		}
		s.PreviousSpec = new(*s.PreviousSpec)
		KeepCredentials(&s.PreviousSpec.Task, &origin.Task)
	}
	if s.RolledOut != nil { // it is the reconciler's, so nothing of the client's counts
		s.RolledOut = stored.RolledOut
	}
	return s
}

// KeepCredentials gives a spec the credentials that an earlier one has for the registry of its image, unless it has others. Clients do
// not see credentials, so they cannot send them back with the rest. Another registry does not get them. spec must be a shallow copy of
// the caller's.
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
