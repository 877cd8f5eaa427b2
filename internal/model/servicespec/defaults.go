package servicespec

import (
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

// The defaults for values that a spec does not set. They are the same as SwarmKit's. They are filled in when a client
// asks for them, and never stored.
const (
	defaultStopGrace   = 10 * time.Second
	defaultMonitor     = 5 * time.Second
	defaultParallelism = 1
)

// DefaultRestartDelay is the pause before a restart if the restart policy names none.
const DefaultRestartDelay = 5 * time.Second

// DefaultVolumeDriver is the driver of a volume whose mount names none.
const DefaultVolumeDriver = "local"

// WithDefaults returns a copy of a service, with defaults for the values that its spec does not set.
func WithDefaults(s *api.Service) *api.Service {
	s = s.Copy()
	spec := &s.Spec
	if c := spec.Task.GetContainer(); c != nil && c.StopGracePeriod == nil {
		c.StopGracePeriod = types.DurationProto(defaultStopGrace)
	}
	switch r := spec.Task.Restart; {
	case r == nil:
		spec.Task.Restart = &api.RestartPolicy{
			Condition: api.RestartPolicy_ANY, Delay: types.DurationProto(DefaultRestartDelay),
		}
	case r.Delay == nil:
		r.Delay = types.DurationProto(DefaultRestartDelay)
	}
	if IsJob(spec) { // a job has no rollout
		return s
	}
	spec.Update = rolloutWithDefaults(spec.Update)
	spec.Rollback = rolloutWithDefaults(spec.Rollback)
	return s
}

// rolloutWithDefaults returns the default config if u is nil. Otherwise it sets only missing times whose zero
// has a meaning of its own. The other zero values are valid choices.
func rolloutWithDefaults(u *api.UpdateConfig) *api.UpdateConfig {
	if u == nil {
		u = &api.UpdateConfig{
			Parallelism:   defaultParallelism,
			FailureAction: api.UpdateConfig_PAUSE,
			Order:         api.UpdateConfig_STOP_FIRST,
		}
	}
	if u.Monitor == nil {
		u.Monitor = types.DurationProto(defaultMonitor)
	}
	return u
}
