package volume

import (
	"context"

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

type updateOptions struct {
	availability      string
	hasAvailability   bool
	labelAdd, labelRm []string
	detachedFrom      string
}

func newUpdate(env *command.Env) *cobra.Command {
	o := &updateOptions{}
	cmd := &cobra.Command{
		Use:   "update [flags] NAME|ID",
		Short: "Change the availability or the labels of a cluster volume",
		Long: `Change the availability or the labels of a cluster volume. Its other settings cannot be changed.
New tasks cannot use a paused volume. Draining a volume also stops the tasks that use it.

If the driver keeps failing to detach a volume, --assume-detached ends the wait. First make sure in the storage system
that the node no longer has the volume, or two machines may write to it.`,
		Example: "  ctl volume update --availability drain data",
		Args:    usage.ExactArgs(1),
	}
	fs := cmd.Flags()
	fs.StringVar(&o.availability, "availability", "", "availability of the volume: active|pause|drain")
	fs.StringArrayVar(&o.labelAdd, "label-add", nil, "add or replace a label, `KEY[=VALUE]`")
	fs.StringArrayVar(&o.labelRm, "label-rm", nil, "remove the label with this `KEY`")
	fs.StringVar(&o.detachedFrom, "assume-detached", "", "stop waiting for the driver to detach the volume from this `NODE`")
	cmd.RunE = env.Run(func(ctx context.Context, c *client.Client, args []string) error {
		o.hasAvailability = fs.Changed("availability")
		return runUpdate(ctx, env, c, o, args[0])
	})
	return cmd
}

func runUpdate(ctx context.Context, env *command.Env, c *client.Client, o *updateOptions, name string) error {
	add, err := values.ParseLabels(o.labelAdd)
	if err != nil {
		return cli.Usagef("--label-add: %v", err)
	}
	availability, err := parseAvailability(o.availability)
	if err != nil && o.hasAvailability {
		return err
	}
	v, err := command.Edit(ctx, c, kinds.Volume(), name, func(v *api.Volume) (*api.Volume, error) {
		if o.hasAvailability {
			v.Spec.Availability = availability
		}
		v.Spec.Annotations.Labels = values.EditLabels(v.Spec.Annotations.Labels, o.labelRm, add)
		nodeID, err := nodeOf(ctx, c, v, o.detachedFrom)
		if err != nil {
			return nil, err
		}
		r, err := c.Control().UpdateVolume(ctx, &api.UpdateVolumeRequest{
			VolumeID: v.ID, VolumeVersion: &v.Meta.Version, Spec: &v.Spec, AssumeDetachedFrom: nodeID,
		})
		return r.GetVolume(), err
	})
	if err != nil {
		return err
	}
	return command.PrintDone(env, kinds.Volume(), v, "Updated %s.")
}

// nodeOf returns the ID of the node that a flag names, or "" if the flag is empty. Only the volume knows a node that was removed.
func nodeOf(ctx context.Context, c *client.Client, v *api.Volume, arg string) (string, error) {
	if arg == "" || clustervolume.StatusOn(v, arg) != nil {
		return arg, nil
	}
	n, err := command.ResolveAs[*api.Node](ctx, c, kinds.Node(), arg)
	return n.GetID(), err
}

func parseAvailability(text string) (api.VolumeSpec_VolumeAvailability, error) {
	return choice[api.VolumeSpec_VolumeAvailability]("availability", text, "active", "pause", "drain")
}

// choice parses the value of a flag. The words are in the order of the enum.
func choice[E ~int32](flag, text string, words ...string) (E, error) {
	n, err := values.ParseChoice(text, words...)
	if err != nil {
		return 0, cli.Usagef("--%s: %v", flag, err)
	}
	return E(n), nil
}
