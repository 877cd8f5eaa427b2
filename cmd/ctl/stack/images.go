package stack

import (
	"context"

	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/registry"
)

// pinImages adds digests to the images of a request. The release stores the request, so a rollback brings these digests back.
func pinImages(ctx context.Context, env *command.Env, stored specs, flag *registry.PinFlag, r *holdfast.DeployRequest) error {
	return flag.Apply(ctx, env, withStored(r, stored)...)
}

// withStored pairs the services of a request with the specs that they replace.
func withStored(r *holdfast.DeployRequest, stored specs) []registry.Service {
	services := make([]registry.Service, len(r.Services))
	for i := range r.Services {
		services[i] = registry.Service{Spec: &r.Services[i], Stored: stored.named(&r.Services[i]), FromFile: true}
	}
	return services
}
