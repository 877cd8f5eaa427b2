package service

import (
	"context"
	"path"
	"slices"

	"github.com/spf13/pflag"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/values"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/secretenv"
)

// references are the flags that name other objects. A spec refers to these by ID, so they have to be looked up.
type references struct {
	names                      [3]string // the names of the flags
	networks, secrets, configs []string
	credentials                *string // nil unless --credential-spec is given
}

func (r *references) flags(fs *pflag.FlagSet, network, secret, config string) {
	r.names = [3]string{network, secret, config}
	fs.Func("credential-spec", "`SOURCE` of a Windows service account: file://NAME, registry://NAME or config://NAME; \"\" for none",
		func(v string) error {
			r.credentials = &v
			_, err := values.ParseCredentialSpec(v)
			return err
		})
	fs.StringArrayVar(&r.networks, network, nil,
		"attach to the network `NAME`, or name=NAME,alias=ALIAS,driver-opt=KEY=VALUE")
	fs.StringArrayVar(&r.secrets, secret, nil,
		"expose the secret `NAME`, or source=NAME,target=FILE,uid=UID,gid=GID,mode=0400,env=VARIABLE")
	fs.StringArrayVar(&r.configs, config, nil,
		"expose the config `NAME`, or source=NAME,target=PATH,uid=UID,gid=GID,mode=0400")
}

func (r *references) any() bool {
	return len(r.networks)+len(r.secrets)+len(r.configs) > 0 || r.credentials != nil
}

// check returns an error for a flag with an invalid value. It does not need the cluster.
func (r *references) check() error {
	for _, v := range r.networks {
		if _, err := values.ParseNetwork(v); err != nil {
			return cli.Usagef("--%s: %v", r.names[0], err)
		}
	}
	for _, v := range r.secrets {
		if _, err := values.ParseSecretReference(v); err != nil {
			return cli.Usagef("--%s: %v", r.names[1], err)
		}
	}
	for _, v := range r.configs {
		if _, err := values.ParseReference(v); err != nil {
			return cli.Usagef("--%s: %v", r.names[2], err)
		}
	}
	return nil
}

// checkVariables refuses a command that gives a variable both a secret and a value. Otherwise the secret would replace the value, as it
// does with one that is stored. given has the variables that the other flags set. Call check first.
func (r *references) checkVariables(given []string) error {
	for _, v := range r.secrets {
		ref, _ := values.ParseSecretReference(v)
		for _, name := range ref.Env {
			if slices.Contains(keysOf(given), name) {
				return cli.Usagef("--%s: the variable %s has both a secret and a value; remove one of the two", r.names[1], name)
			}
		}
	}
	return nil
}

// resolve looks up the named objects and returns the edit that adds them. Call check first.
func (r *references) resolve(ctx context.Context, c *client.Client) (edit, error) {
	networks, err := r.resolveNetworks(ctx, c)
	if err != nil {
		return nil, err
	}
	secrets, err := resolveFiles(ctx, c, kinds.Secret(), r.secrets, values.ParseSecretReference)
	if err != nil {
		return nil, err
	}
	configs, err := resolveFiles(ctx, c, kinds.Config(), r.configs, values.ParseReference)
	if err != nil {
		return nil, err
	}
	credentials, err := r.resolveCredentials(ctx, c)
	if err != nil {
		return nil, err
	}
	return func(s *api.ServiceSpec) error {
		for _, n := range networks {
			byTarget := (*api.NetworkAttachmentConfig).GetTarget
			s.Task.Networks = append(without(s.Task.Networks, []string{n.Target}, byTarget), n.Copy())
		}
		for _, f := range secrets {
			f.addAsSecret(container(s))
		}
		for _, f := range configs {
			f.addAsConfig(container(s))
		}
		return credentials(s)
	}, nil
}

// resolveCredentials returns the edit of --credential-spec. A node only gets a config that the container refers to.
func (r *references) resolveCredentials(ctx context.Context, c *client.Client) (edit, error) {
	if r.credentials == nil {
		return func(*api.ServiceSpec) error { return nil }, nil
	}
	spec, err := values.ParseCredentialSpec(*r.credentials)
	if err != nil {
		return nil, err
	}
	var refs []*api.ConfigReference
	if name := spec.GetConfig(); name != "" {
		found, err := command.ResolveAs[*api.Config](ctx, c, kinds.Config(), name)
		if err != nil {
			return nil, unknown(err)
		}
		spec.Source = &api.Privileges_CredentialSpec_Config{Config: found.ID}
		refs = append(refs, &api.ConfigReference{
			ConfigID: found.ID, ConfigName: found.Spec.Annotations.Name, Target: &api.ConfigReference_Runtime{Runtime: &api.RuntimeTarget{}},
		})
	}
	return func(s *api.ServiceSpec) error {
		ctr := container(s)
		ctr.Configs = append(slices.DeleteFunc(ctr.Configs, forCredentials), refs...)
		if spec != nil || ctr.Privileges != nil {
			ensure(&ctr.Privileges).CredentialSpec = spec
		}
		return nil
	}, nil
}

func forCredentials(r *api.ConfigReference) bool { return r.GetRuntime() != nil }

func secretTarget(r *api.SecretReference) string { return r.GetFile().GetName() }

// configTarget returns the whole path, since "conf" and "/conf" are the same file.
func configTarget(r *api.ConfigReference) string { return path.Join("/", r.GetFile().GetName()) }

func (r *references) resolveNetworks(ctx context.Context, c *client.Client) ([]*api.NetworkAttachmentConfig, error) {
	var all []*api.NetworkAttachmentConfig
	for _, v := range r.networks {
		n, err := values.ParseNetwork(v)
		if err != nil {
			return nil, err
		}
		found, err := command.ResolveAs[*api.Network](ctx, c, kinds.Network(), n.Target)
		if err != nil {
			return nil, unknown(err)
		}
		n.Target = found.ID
		all = append(all, n)
	}
	return all, nil
}

// dataFile is a secret or a config that was looked up.
type dataFile struct {
	values.Reference
	id, name string
}

func (f dataFile) addAsSecret(c *api.ContainerSpec) {
	ref := &api.SecretReference{SecretID: f.id, SecretName: f.name, Target: &api.SecretReference_File{File: f.File.Copy()}}
	c.Secrets = append(without(c.Secrets, []string{f.File.Name}, secretTarget), ref)

	for _, name := range f.Env {
		if entry := secretenv.Entry(name, f.File.Name); !slices.Contains(c.Env, entry) {
			c.Env = append(without(c.Env, []string{name}, keyOf), entry)
		}
	}
}

func (f dataFile) addAsConfig(c *api.ContainerSpec) {
	ref := &api.ConfigReference{ConfigID: f.id, ConfigName: f.name, Target: &api.ConfigReference_File{File: f.File.Copy()}}
	c.Configs = append(without(c.Configs, []string{configTarget(ref)}, configTarget), ref)
}

// resolveFiles looks up the secrets or configs in the values of a flag.
func resolveFiles(
	ctx context.Context, c *client.Client, k *kinds.Kind, given []string, parse func(string) (values.Reference, error),
) (all []dataFile, _ error) {
	for _, v := range given {
		ref, err := parse(v)
		if err != nil {
			return nil, err
		}
		found, err := command.Resolve(ctx, c, k, ref.Source)
		if err != nil {
			return nil, unknown(err)
		}
		name := found.Annotated().Name
		if ref.File.Name == ref.Source { // Source may be an ID, but the default file name is the object's name
			ref.File.Name = name
		}
		all = append(all, dataFile{Reference: ref, id: found.GetID(), name: name})
	}
	return all, nil
}

// dropOrphanedVariables removes the variables that had the value of a secret, if an update has removed that secret and has added none with
// its target. The managers would refuse the update otherwise. Both containers may be nil.
func dropOrphanedVariables(before, after *api.ContainerSpec) {
	hasTarget := func(c *api.ContainerSpec, target string) bool {
		return slices.ContainsFunc(c.GetSecrets(), func(r *api.SecretReference) bool { return secretTarget(r) == target })
	}

	for _, v := range slices.Backward(secretenv.Of(after)) {
		target := v.OnlyTarget()
		if hasTarget(before, target) && !hasTarget(after, target) && slices.Contains(before.Env, after.Env[v.Index]) {
			after.Env = slices.Delete(after.Env, v.Index, v.Index+1)
		}
	}
}

// unknown turns a missing reference into an invalid value, so that the exit code does not say that the service itself
// was not found.
func unknown(err error) error {
	if errkind.Is(err, errkind.NotFound) {
		return errkind.New(errkind.Invalid, "%v", err)
	}
	return err
}
