package volume

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/command/values"
	"holdfast/internal/cli"
	"holdfast/internal/model/clustervolume"
	"holdfast/internal/model/kinds"
)

type createOptions struct {
	driver, group, scope, sharing, availability, accessType string
	requiredBytes, limitBytes                               string
	labels, opts, secrets, required, preferred              []string
}

func newCreate(env *command.Env) *cobra.Command {
	o := &createOptions{}
	cmd := &cobra.Command{
		Use:   "create [flags] NAME",
		Short: "Create a cluster volume",
		Long: `Create a cluster volume with a CSI driver. The command does not wait for the driver: "ctl volume ls" shows its progress.
As in docker, the default type is block. Docker does not let a container open such a device, so use --type mount.

With --scope single, all tasks of the volume run on one node. --sharing says which tasks can use it at the same time:
  none       one task
  onewriter  one task that writes, and readers with the label holdfast.share-volumes=true, which nothing keeps from writing
  readonly   any number of tasks that mount it read-only
  all        any number of tasks, which cannot mount it read-only

A mount with the source group:NAME gets any available volume of the group. A task gets the same volume as its
predecessor, if the task history still has the predecessor. A secret cannot be removed while a volume needs it.

Engines do not report their topology, so a volume's topology is compared with the labels of nodes and engines. If the
driver places a volume in zone=a, give the nodes in that zone the label zone=a. A key that no node has is ignored.`,
		Example: `  ctl volume create --driver csi --type mount --required-bytes 10g data
  ctl service create --name db --mount type=cluster,source=data,target=/data redis:8`,
		Args: usage.ExactArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			return runCreate(ctx, env, c, o, args[0])
		}),
	}
	fs := cmd.Flags()
	fs.StringVarP(&o.driver, "driver", "d", "", "name of the CSI `PLUGIN` (required)")
	env.ShareOutputFlag(fs, &o.opts, "opt", "set a driver option, `KEY[=VALUE]`")
	fs.StringArrayVarP(&o.labels, "label", "l", nil, "set a label, `KEY[=VALUE]`")
	fs.StringVar(&o.group, "group", "", "add the volume to a group, which a mount names as group:`NAME`")
	fs.StringVar(&o.scope, "scope", "single", "how many nodes can use the volume at the same time: single|multi")
	fs.StringVar(&o.sharing, "sharing", "none", "how tasks can share the volume: none|readonly|onewriter|all")
	fs.StringVar(&o.availability, "availability", "active", "availability of the volume: active|pause|drain")
	fs.StringVar(&o.accessType, "type", "block", "whether tasks get a file system or a raw device: mount|block")
	fs.StringArrayVar(&o.secrets, "secret", nil, "pass the data of a secret to the driver, `KEY=SECRET`")
	fs.StringArrayVar(&o.required, "topology-required", nil, "add a topology from which the volume must be accessible, `KEY=VALUE,…`")
	fs.StringArrayVar(&o.preferred, "topology-preferred", nil, "add a topology that the driver should prefer, `KEY=VALUE,…`")
	fs.StringVar(&o.requiredBytes, "required-bytes", "", "minimum `SIZE` of the volume, such as 10g")
	fs.StringVar(&o.limitBytes, "limit-bytes", "", "maximum `SIZE` of the volume")
	return cmd
}

func runCreate(ctx context.Context, env *command.Env, c *client.Client, o *createOptions, name string) error {
	spec, err := o.spec(name)
	if err != nil {
		return err
	}
	r, err := c.Control().CreateVolume(ctx, &api.CreateVolumeRequest{Spec: spec})
	if err != nil {
		return err
	}
	if spec.AccessMode.GetBlock() != nil {
		env.Notef("warning: volume %s: %s", name, clustervolume.BlockWarning)
	}
	warnOfTopologies(ctx, env, c, []kinds.Object{r.Volume})
	return command.PrintCreated(env, kinds.Volume(), r.Volume)
}

func (o *createOptions) spec(name string) (*api.VolumeSpec, error) {
	if o.driver == "" || o.driver == "local" {
		return nil, &cli.UsageError{
			Msg:  "--driver: a cluster volume needs the name of a CSI plugin",
			Hint: "to create a local volume on a single engine, use \"docker volume create\"",
		}
	}
	spec := &api.VolumeSpec{Annotations: api.Annotations{Name: name}, Group: o.group, Driver: &api.Driver{Name: o.driver}}
	var errs [7]error
	spec.Annotations.Labels, errs[0] = pairs("label", o.labels)
	spec.Driver.Options, errs[1] = pairs("opt", o.opts)
	spec.Availability, errs[2] = parseAvailability(o.availability)
	spec.AccessMode, errs[3] = o.accessMode()
	spec.Secrets, errs[4] = o.volumeSecrets()
	spec.AccessibilityRequirements, errs[5] = o.topology()
	spec.CapacityRange, errs[6] = o.capacity()
	return spec, cmp.Or(errs[:]...)
}

func pairs(flag string, list []string) (map[string]string, error) {
	parsed, err := values.ParseLabels(list)
	if err != nil {
		return nil, cli.Usagef("--%s: %v", flag, err)
	}
	return parsed, nil
}

// fullPairs is like pairs, but requires a value for each key.
func fullPairs(flag string, list []string) (map[string]string, error) {
	for _, text := range list {
		if key, value, _ := strings.Cut(text, "="); key == "" || value == "" {
			return nil, cli.Usagef("--%s: %q is not KEY=VALUE", flag, text)
		}
	}
	return pairs(flag, list)
}

func (o *createOptions) accessMode() (*api.VolumeAccessMode, error) {
	scope, scopeErr := choice[api.VolumeAccessMode_Scope]("scope", o.scope, "single", "multi")
	sharing, sharingErr := choice[api.VolumeAccessMode_Sharing]("sharing", o.sharing, "none", "readonly", "onewriter", "all")
	_, typeErr := choice[int32]("type", o.accessType, "mount", "block")
	mode := &api.VolumeAccessMode{
		Scope: scope, Sharing: sharing, AccessType: &api.VolumeAccessMode_Block{Block: &api.VolumeAccessMode_BlockVolume{}},
	}
	if o.accessType == "mount" {
		mode.AccessType = &api.VolumeAccessMode_Mount{Mount: &api.VolumeAccessMode_MountVolume{}}
	}
	return mode, cmp.Or(scopeErr, sharingErr, typeErr)
}

func (o *createOptions) volumeSecrets() (all []*api.VolumeSecret, _ error) {
	secrets, err := fullPairs("secret", o.secrets)
	for _, key := range slices.Sorted(maps.Keys(secrets)) {
		all = append(all, &api.VolumeSecret{Key: key, Secret: secrets[key]})
	}
	return all, err
}

func (o *createOptions) topology() (*api.TopologyRequirement, error) {
	if len(o.required)+len(o.preferred) == 0 {
		return nil, nil
	}
	required, requiredErr := topologies("topology-required", o.required)
	preferred, preferredErr := topologies("topology-preferred", o.preferred)
	return &api.TopologyRequirement{Requisite: required, Preferred: preferred}, cmp.Or(requiredErr, preferredErr)
}

func topologies(flag string, list []string) (all []*api.Topology, _ error) {
	for _, text := range list {
		segments, err := fullPairs(flag, strings.Split(text, ","))
		if err != nil {
			return nil, err
		}
		all = append(all, &api.Topology{Segments: segments})
	}
	return all, nil
}

func (o *createOptions) capacity() (*api.CapacityRange, error) {
	required, err := values.ParseBytes(cmp.Or(o.requiredBytes, "0"))
	if err != nil {
		return nil, cli.Usagef("--required-bytes: %v", err)
	}
	limit, err := values.ParseBytes(cmp.Or(o.limitBytes, "0"))
	switch {
	case err != nil:
		return nil, cli.Usagef("--limit-bytes: %v", err)
	case limit != 0 && limit < required:
		return nil, cli.Usagef("--limit-bytes: %s is less than --required-bytes %s", o.limitBytes, o.requiredBytes)
	case required == 0 && limit == 0: // CSI does not allow an empty range
		return nil, nil
	}
	return &api.CapacityRange{RequiredBytes: required, LimitBytes: limit}, nil
}
