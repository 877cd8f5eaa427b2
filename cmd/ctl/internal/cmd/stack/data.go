package stack

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/switchoff"
	"holdfast/cmd/ctl/internal/volumecheck"
	"holdfast/errkind"
	"holdfast/internal/compose"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/servicelabel"
)

// A service that gets another volume starts without its data, and looks healthy. This file keeps a deployment from doing that unnoticed.

// acceptFor is accept for a stack that may exist already. It also returns the stack's present services.
func (f *files) acceptFor(
	ctx context.Context, env *command.Env, c *client.Client, loaded *compose.Result,
) (*holdfast.DeployRequest, specs, error) {
	present, err := storedServices(ctx, c, loaded.Request.Name)
	if err != nil {
		return nil, nil, err
	}
	stored := specsOf(present)
	if earlier := loaded.WithStackAsProject; earlier != nil && len(stored) > 0 {
		networks, err := networkNames(ctx, c)
		if err != nil {
			return nil, nil, err
		}
		if stored.fitBetter(earlier, loaded, networks) {
			env.Notef("warning: this stack was deployed with its own name as COMPOSE_PROJECT_NAME, and keeps that name; " +
				"docker stack deploy would use another value, which can rename volumes")
			loaded = earlier
		}
	}
	if err := loaded.CheckReadings(func(service string) *api.ServiceSpec { return stored[strings.ToLower(service)] }); err != nil {
		return nil, nil, err
	}
	err = loaded.KeepEarlierValues(func(service string) []string { return containerOf(stored[strings.ToLower(service)]).GetEnv() })
	if err != nil {
		return nil, nil, err
	}
	r, err := f.accept(env, loaded)
	if err != nil {
		return nil, nil, err
	}
	if err := stored.checkVolumes(ctx, env, c, r, loaded.ExternalVolumes); err != nil {
		return nil, nil, err
	}
	ctx, cancel := env.RestartTimeout(ctx) // the nodes may have been asked for their volumes
	defer cancel()
	changes := slices.Concat(stored.changedVolumes(r), stored.droppedVolumes(r))
	if f.strict && len(changes) > 0 {
		return nil, nil, errkind.New(errkind.Invalid, "%s", strings.Join(changes, "; ")).
			WithHint("to keep the data, keep the volume's path, and its present name with the key \"name\"; to deploy anyway, omit --strict")
	}
	for _, dropped := range stored.droppedVolumes(r) {
		env.Notef("warning: %s", dropped)
	}
	return r, stored, f.checkChanges(ctx, env, c, r, present)
}

// checkVolumes refuses the volumes of a request that only look like those that the user means.
func (stored specs) checkVolumes(
	ctx context.Context, env *command.Env, c *client.Client, r *holdfast.DeployRequest, external []string,
) error {
	for i := range r.Services {
		spec := &r.Services[i]
		if err := volumecheck.CheckOptions(stored.named(spec), spec); err != nil {
			return err
		}
		if err := volumecheck.CheckExternal(ctx, env, c, stored.named(spec), spec, external); err != nil {
			return err
		}
	}
	return nil
}

// changedVolumes describes each mount path at which a request replaces a named volume with another one.
func (stored specs) changedVolumes(r *holdfast.DeployRequest) (changes []string) {
	for i := range r.Services {
		changes = append(changes, volumecheck.Replaced(stored.named(&r.Services[i]), &r.Services[i])...)
	}
	return changes
}

// droppedVolumes describes each mount path at which a request leaves a service without its named volume.
func (stored specs) droppedVolumes(r *holdfast.DeployRequest) (changes []string) {
	for i := range r.Services {
		changes = append(changes, volumecheck.Dropped(stored.named(&r.Services[i]), &r.Services[i])...)
	}
	return changes
}

const askUnstick = "unstick"

// unstuck asks about the sticky services whose files do not say so. Somebody has used the flag, and the deployment takes it back.
func unstuck(changes []switchoff.Change) command.Question {
	q := command.Question{
		Name: askUnstick, Prompt: "Let the tasks leave their nodes?",
		WayOut: "to keep the tasks with their data, add " + servicelabel.Sticky + "=true to deploy.labels",
	}
	for _, change := range changes {
		_, hasLabel := change.After.Annotations.Labels[servicelabel.Sticky]
		if change.Before.Sticky && !localdata.HasHomes(change.After) && !hasLabel {
			q.Causes = append(q.Causes, "service "+change.After.Annotations.Name+" will no longer be sticky")
		}
	}
	return q
}

// containerOf returns the container of a spec. Both may be nil.
func containerOf(spec *api.ServiceSpec) *api.ContainerSpec {
	if spec == nil {
		return nil
	}
	return spec.Task.GetContainer()
}

// fitBetter reports whether the stored services are closer to one reading of the files than to another. Their volumes count first.
// networks has the names of networks by their IDs.
func (stored specs) fitBetter(one, other *compose.Result, networks map[string]string) bool {
	if a, b := len(stored.changedVolumes(one.Request)), len(stored.changedVolumes(other.Request)); a != b {
		return a < b
	}
	shared := func(r *holdfast.DeployRequest) (n int) {
		for i := range r.Services {
			before := namesIn(stored.named(&r.Services[i]), networks)
			for _, name := range namesIn(&r.Services[i], nil) {
				if slices.Contains(before, name) {
					n++
				}
			}
		}
		return n
	}
	return shared(one.Request) > shared(other.Request)
}

// namesIn returns the texts of a spec in which a project's name is usually found. The spec may be nil.
func namesIn(spec *api.ServiceSpec, networks map[string]string) []string {
	c := containerOf(spec)
	if c == nil {
		return nil
	}
	image, _, _ := strings.Cut(c.Image, "@")
	names := slices.Concat([]string{image, c.Hostname}, c.Env, c.Command, c.Args)
	for _, labels := range []map[string]string{spec.Annotations.Labels, c.Labels} {
		for key, value := range labels {
			names = append(names, key+"="+value)
		}
	}
	for _, m := range c.Mounts {
		names = append(names, m.Source)
	}
	for _, n := range spec.Task.Networks {
		names = append(append(names, cmp.Or(networks[n.Target], n.Target)), n.Aliases...)
	}
	for _, s := range c.Secrets {
		names = append(names, s.SecretName)
	}
	for _, config := range c.Configs {
		names = append(names, config.ConfigName)
	}
	return names
}

func networkNames(ctx context.Context, c *client.Client) (map[string]string, error) {
	names := map[string]string{}
	networks, err := command.FindAs[*api.Network](ctx, c, kinds.Network(), holdfast.Selector{})
	for _, n := range networks {
		names[n.ID] = n.Spec.Annotations.Name
	}
	return names, err
}
