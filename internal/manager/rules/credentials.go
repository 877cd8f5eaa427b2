package rules

import (
	"holdfast/api"
	"holdfast/internal/manager/rules/credentials"
)

// unredacted returns a shallow copy of a service that a client has sent as a whole, with everything that the client could not read. It
// is the inverse of the kind's Redact: a service that is written back as it was read must equal the stored one, or the write would lose
// data, and count as a change that a scope does not allow.
func unredacted(given, stored *api.Service) api.Service {
	s := *given
	credentials.Keep(&s.Spec.Task, &stored.Spec.Task)
	if s.PreviousSpec != nil {
		origin := &stored.Spec // a controller has replaced the spec, and made it the previous one
		if stored.PreviousSpec != nil && s.PreviousSpecVersion.Equal(stored.PreviousSpecVersion) {
			origin = stored.PreviousSpec
		}
		s.PreviousSpec = new(*s.PreviousSpec)
		credentials.Keep(&s.PreviousSpec.Task, &origin.Task)
	}
	if s.RolledOut != nil { // it is the reconciler's, so nothing of the client's counts
		s.RolledOut = stored.RolledOut
	}
	return s
}
