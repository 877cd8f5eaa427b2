package stack

import (
	"context"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/pin"
	"holdfast/internal/kinds"
)

// pinImages adds digests to the images of a request. The release stores the request, so a rollback brings these digests back.
func pinImages(ctx context.Context, env *command.Env, c *client.Client, flag *pin.Flag, r *holdfast.DeployRequest) error {
	stored := map[string]*api.ServiceSpec{}
	list := &holdfast.ListRequest{Selector: holdfast.Selector{Labels: map[string]string{namespace: r.Name}}}
	for o, err := range command.Find(ctx, c, kinds.Service(), list) {
		if err != nil {
			return err
		}
		if s, ok := o.(*api.Service); ok {
			stored[strings.ToLower(s.Spec.Annotations.Name)] = &s.Spec
		}
	}
	services := make([]pin.Service, len(r.Services))
	for i := range r.Services {
		services[i] = pin.Service{Spec: &r.Services[i], Stored: stored[strings.ToLower(r.Services[i].Annotations.Name)], FromFile: true}
	}
	return flag.Apply(ctx, env, services...)
}
