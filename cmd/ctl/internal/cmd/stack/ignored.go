package stack

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/specwarn"
)

// checkChanges warns about each change of a request that would not take effect. With --strict, it refuses the request. It compares the
// request with the present services, so the same files pass once they are deployed.
func (f *files) checkChanges(
	ctx context.Context, env *command.Env, c *client.Client, r *holdfast.DeployRequest, present []*api.Service,
) error {
	if len(present) == 0 {
		return nil
	}
	networks, err := networkNames(ctx, c)
	if err != nil {
		return err
	}
	byName := map[string]*api.Service{}
	for _, s := range present {
		byName[strings.ToLower(s.Spec.Annotations.Name)] = s
	}
	var ignored []string
	for i := range r.Services {
		spec := &r.Services[i]
		s := byName[strings.ToLower(spec.Annotations.Name)]
		if s == nil {
			continue
		}
		old, wanted := asInFiles(&s.Spec, networks), asInFiles(spec, networks)
		for _, warning := range specwarn.Changes(old, wanted, c.Tasks(ctx, &api.ListTasksRequest_Filters{ServiceIDs: []string{s.ID}})) {
			ignored = append(ignored, fmt.Sprintf("service %s: %s", spec.Annotations.Name, warning))
		}
	}
	if f.strict && len(ignored) > 0 {
		return errkind.New(errkind.Invalid, "%s", strings.Join(ignored, "; ")).WithHint("to deploy anyway, omit --strict")
	}
	for _, warning := range ignored {
		env.Notef("warning: %s", warning)
	}
	return nil
}

// asInFiles returns a copy of a spec without what a deployment adds to the files, so that a stored spec can be compared with a wanted one.
// networks has the names of networks by their IDs.
func asInFiles(spec *api.ServiceSpec, networks map[string]string) *api.ServiceSpec {
	spec = spec.Copy()
	spec.Task.ForceUpdate = 0
	for _, n := range slices.Concat(spec.Task.Networks, spec.Networks) {
		n.Target = strings.ToLower(cmp.Or(networks[n.Target], n.Target))
	}
	c := spec.Task.GetContainer()
	if c == nil {
		return spec
	}
	c.Image = cmp.Or(spec.Annotations.Labels[kinds.ImageLabel], c.Image) // the label has no digest that a registry has given
	for _, r := range c.Secrets {
		r.SecretID = ""
	}
	for _, r := range c.Configs {
		r.ConfigID = ""
	}
	return spec
}
