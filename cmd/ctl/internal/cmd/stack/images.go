package stack

import (
	"context"

	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/registry"
)

// pinImages adds digests to the images of a request. The release stores the request, so a rollback brings these digests back.
// The question is about the services that keep their digests because a lookup has failed.
func pinImages(
	ctx context.Context, env *command.Env, stored specs, flag *registry.PinFlag, r *holdfast.DeployRequest,
) (command.Question, error) {
	services := make([]registry.Service, len(r.Services))
	for i := range r.Services {
		services[i] = registry.Service{Spec: &r.Services[i], Stored: stored.named(&r.Services[i]), FromFile: true}
	}
	return flag.Apply(ctx, env, services...)
}
