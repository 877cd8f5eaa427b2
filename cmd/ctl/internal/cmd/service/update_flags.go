package service

import (
	"context"
	"slices"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
)

// removals are the -rm flags that refer to other objects, with the names or IDs that they were given.
type removals struct {
	networks, secrets, configs []string
}

// flags adds the flags. Removing an item that does not exist is not an error.
func (r *removals) flags(e *edits) {
	e.fs.StringArrayVar(&r.networks, "network-rm", nil, "detach from the network `NAME`")
	e.fs.StringArrayVar(&r.secrets, "secret-rm", nil, "remove the secret `NAME`, and the variables that have its value")
	e.fs.StringArrayVar(&r.configs, "config-rm", nil, "remove the config `NAME`")
}

func (r *removals) any() bool { return len(r.networks)+len(r.secrets)+len(r.configs) > 0 }

// resolve returns the edit that removes the references. A spec has the IDs and names of secrets and configs, but only
// the IDs of networks, so these are looked up. A network that no longer exists can be given by ID.
func (r *removals) resolve(ctx context.Context, c *client.Client) (edit, error) {
	networks := append([]string(nil), r.networks...)
	for _, name := range r.networks {
		n, err := command.ResolveAs[*api.Network](ctx, c, kinds.Network(), name)
		if err != nil && !errkind.Is(err, errkind.NotFound) {
			return nil, err
		}
		if err == nil {
			networks = append(networks, n.ID)
		}
	}
	return func(s *api.ServiceSpec) error {
		byTarget := (*api.NetworkAttachmentConfig).GetTarget
		s.Task.Networks = without(s.Task.Networks, networks, byTarget)
		s.Networks = without(s.Networks, networks, byTarget)
		if len(r.secrets)+len(r.configs) == 0 {
			return nil
		}
		ctr := container(s)
		ctr.Secrets = without(without(ctr.Secrets, r.secrets, (*api.SecretReference).GetSecretName),
			r.secrets, (*api.SecretReference).GetSecretID)
		ctr.Configs = slices.DeleteFunc(ctr.Configs, func(ref *api.ConfigReference) bool {
			return !forCredentials(ref) && (slices.Contains(r.configs, ref.ConfigName) || slices.Contains(r.configs, ref.ConfigID))
		})
		return nil
	}, nil
}
