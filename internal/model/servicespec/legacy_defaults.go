package servicespec

import (
	"cmp"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

// Release 0.4.0 changed some defaults to those of Swarm. The earlier ones protect a service, so a service that was created with them keeps
// them. They are applied when a controller reads the spec. Storing them in the spec would make the service differ from its stack's files.
const (
	legacyRestartMaxDelay  = 5 * time.Minute
	legacyProgressDeadline = 10 * time.Minute
	legacyStartDeadline    = 30 * time.Minute
)

// LastFormatWithLegacyDefaults is the last cluster format in which all services have the legacy defaults.
const LastFormatWithLegacyDefaults = 2

// HasLegacyDefaults reports whether a service has the defaults of release 0.3.0. Both arguments may be nil.
func HasLegacyDefaults(c *api.Cluster, s *api.Service) bool {
	return c.GetFormat() <= LastFormatWithLegacyDefaults || s.GetLegacyDefaults() || PredatesDefaults(c, s)
}

// PredatesDefaults reports whether a service is one of those in which the leader is still recording the legacy defaults.
func PredatesDefaults(c *api.Cluster, s *api.Service) bool {
	until := c.GetLegacyDefaultsUntil()
	return until != 0 && s.GetMeta().CreatedVersion.Index <= until
}

// FirstHomeWins reports whether a node that returns takes the slots of a service back at any time, as in release 0.4.0. Both arguments
// may be nil.
func FirstHomeWins(c *api.Cluster, s *api.Service) bool {
	const lastFormat = 3
	until := c.GetFirstHomeWinsUntil()
	predates := until != 0 && s.GetMeta().CreatedVersion.Index <= until
	return c.GetFormat() <= lastFormat || predates && !s.GetCurrentDefaults()
}

// SpecInEffect returns a shallow copy of a service's spec, with the legacy defaults if the service has them. Both arguments may be nil.
func SpecInEffect(c *api.Cluster, s *api.Service) api.ServiceSpec {
	if HasLegacyDefaults(c, s) {
		return WithLegacyDefaults(s.GetSpec())
	}
	return s.GetSpec()
}

// WithLegacyDefaults returns a shallow copy of a spec, with the defaults of release 0.3.0 for the values that the spec does not set.
func WithLegacyDefaults(spec api.ServiceSpec) api.ServiceSpec {
	spec.RestartMaxDelay = cmp.Or(spec.RestartMaxDelay, types.DurationProto(legacyRestartMaxDelay))
	spec.StartDeadline = cmp.Or(spec.StartDeadline, types.DurationProto(legacyStartDeadline))
	if !IsJob(&spec) { // a job has no rollout
		spec.Update, spec.Rollback = withLegacyDeadline(spec.Update), withLegacyDeadline(spec.Rollback)
	}
	return spec
}

func withLegacyDeadline(u *api.UpdateConfig) *api.UpdateConfig {
	u = rolloutWithDefaults(u.Copy())
	u.ProgressDeadline = cmp.Or(u.ProgressDeadline, types.DurationProto(legacyProgressDeadline))
	return u
}
