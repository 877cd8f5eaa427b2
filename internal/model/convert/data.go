package convert

import (
	"github.com/moby/moby/api/types/swarm"

	"holdfast/api"
)

// Secret shows a secret, without its data.
func Secret(s *api.Secret) swarm.Secret {
	return swarm.Secret{ID: s.ID, Meta: showMeta(&s.Meta), Spec: swarm.SecretSpec{
		Annotations: showAnnotations(s.Spec.Annotations), Driver: showDriver(s.Spec.Driver), Templating: showDriver(s.Spec.Templating),
	}}
}

// SecretSpec returns the spec of the secret that a client asks for.
func SecretSpec(in *swarm.SecretSpec) *api.SecretSpec {
	return &api.SecretSpec{
		Annotations: readAnnotations(in.Annotations), Data: in.Data, Driver: readDriver(in.Driver), Templating: readDriver(in.Templating),
	}
}

// Config shows a config.
func Config(c *api.Config) swarm.Config {
	return swarm.Config{ID: c.ID, Meta: showMeta(&c.Meta), Spec: swarm.ConfigSpec{
		Annotations: showAnnotations(c.Spec.Annotations), Data: c.Spec.Data, Templating: showDriver(c.Spec.Templating),
	}}
}

// ConfigSpec returns the spec of the config that a client asks for.
func ConfigSpec(in *swarm.ConfigSpec) *api.ConfigSpec {
	return &api.ConfigSpec{Annotations: readAnnotations(in.Annotations), Data: in.Data, Templating: readDriver(in.Templating)}
}
