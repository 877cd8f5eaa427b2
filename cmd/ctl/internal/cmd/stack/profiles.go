package stack

import (
	"context"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/model/servicespec"
)

// keepSkipped adds the deployed services whose profiles are not selected to a request, as they are. A forgotten --profile must not remove
// them, and the release must have them, or a rollback to it would.
func (stored specs) keepSkipped(
	ctx context.Context, env *command.Env, c *client.Client, r *holdfast.DeployRequest, skipped []string,
) error {
	skipped = slices.DeleteFunc(slices.Clone(skipped), func(name string) bool { return stored[strings.ToLower(name)] == nil })
	if len(skipped) == 0 {
		return nil
	}
	networks, err := networkNames(ctx, c)
	if err != nil {
		return err
	}

	for _, name := range skipped {
		spec := stored[strings.ToLower(name)].Copy()
		spec.Task = *servicespec.WithoutCredentials(&spec.Task)
		spec.Task.ForceUpdate = 0 // the managers keep both
		referByNames(r, spec, networks)
		r.Services = append(r.Services, *spec)
		env.Notef("service %s stays, because it is still in the files; to remove it: ctl service rm %[1]s", spec.Annotations.Name)
	}
	return nil
}

// referByNames replaces the IDs in a stored spec with names, and adds those as external that a request does not declare. networks has the
// names of networks by their IDs.
func referByNames(r *holdfast.DeployRequest, spec *api.ServiceSpec, networks map[string]string) {
	for _, n := range slices.Concat(spec.Task.Networks, spec.Networks) {
		n.Target = networks[n.Target]
		declare(&r.ExternalNetworks, n.Target, r.Networks, func(s api.NetworkSpec) string { return s.Annotations.Name })
	}

	container := spec.Task.GetContainer()
	for _, ref := range container.GetSecrets() {
		ref.SecretID = ""
		declare(&r.ExternalSecrets, ref.SecretName, r.Secrets, func(s api.SecretSpec) string { return s.Annotations.Name })
	}

	credentials, _ := container.GetPrivileges().GetCredentialSpec().GetSource().(*api.Privileges_CredentialSpec_Config)
	for _, ref := range container.GetConfigs() {
		if credentials != nil && credentials.Config == ref.ConfigID {
			credentials.Config = ref.ConfigName
		}
		ref.ConfigID = ""
		declare(&r.ExternalConfigs, ref.ConfigName, r.Configs, func(s api.ConfigSpec) string { return s.Annotations.Name })
	}
}

// declare adds a name to the external ones, unless they or the stack's own objects have it.
func declare[S any](external *[]string, name string, own []S, nameOf func(S) string) {
	isOwn := slices.ContainsFunc(own, func(s S) bool { return strings.EqualFold(nameOf(s), name) })
	if !isOwn && !slices.Contains(*external, name) {
		*external = append(*external, name)
	}
}
