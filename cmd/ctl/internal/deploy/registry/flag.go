package registry

import (
	"context"

	"github.com/spf13/pflag"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/command"
)

// Flag is the flag --with-registry-auth.
type Flag struct{ given bool }

// AddFlag adds the flag.
func (f *Flag) AddFlag(fs *pflag.FlagSet) {
	fs.BoolVar(&f.given, "with-registry-auth", false,
		"send your registry credentials from \"docker login\" to the nodes, so that they can pull images")
}

// Given reports whether the flag was given.
func (f *Flag) Given() bool { return f.given }

// Apply adds the credentials for their images to containers, if the flag was given. nil stands for a task that runs no container.
func (f *Flag) Apply(ctx context.Context, env *command.Env, containers ...*api.ContainerSpec) error {
	if !f.given {
		return nil
	}
	c, err := Load(env.Environ, env.Lookup)
	if err != nil {
		return err
	}
	any := false
	for _, container := range containers {
		if container == nil {
			continue
		}
		auth, found, err := c.Auth(ctx, container.Image)
		if err != nil {
			return err
		}
		container.PullOptions, any = &api.ContainerSpec_PullOptions{RegistryAuth: auth}, any || found
	}
	if !any {
		env.Notef("no credentials were found in %s, so images are pulled anonymously; to store credentials: docker login", c.path)
	}
	return nil
}
