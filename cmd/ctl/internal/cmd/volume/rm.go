package volume

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/localvolume"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

const askDelete = "delete-data"

func newRm(env *command.Env) *cobra.Command {
	var force, purge bool
	var node string
	var image *api.ContainerSpec
	cmd := verbs.NewRmBy(env, kinds.Volume(), func(ctx context.Context, c *client.Client, id string) error {
		if !purge {
			_, err := c.Control().RemoveVolume(ctx, &api.RemoveVolumeRequest{VolumeID: id, Force: force})
			return err
		}
		return verbs.Remove(ctx, c, &holdfast.Remove{Kind: holdfast.Kind_KIND_VOLUME, ID: id, Purge: true})
	})
	remove := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		if force && purge {
			return cli.Usagef("--force and --purge cannot be used together")
		}
		if node != "" && (force || purge) {
			return cli.Usagef("--force and --purge are for cluster volumes; to only forget a local one, use ctl local-volume rm")
		}
		if !force && !env.IsAnswered(askDelete) {
			if err := confirmDeletion(cmd.Context(), env, names, node); err != nil {
				return err
			}
		}
		if node == "" {
			return withHintOfNode(remove(cmd, names))
		}
		return env.Run(func(ctx context.Context, c *client.Client, names []string) error {
			return removeLocal(ctx, localvolume.Calls{Env: env, Client: c, Image: image}, node, names)
		})(cmd, names)
	}
	cmd.Short = "Remove volumes, and delete their data"
	cmd.Long = `Remove cluster volumes that no task uses. The driver deletes their data, and no command can bring it back.
A volume has the status "pending deletion" until its driver has deleted it.
On a terminal, the command asks for confirmation. Without one, it prints a warning and continues.

With --force, the managers only forget the volume, even if it is in use, and do not call the driver.
The data and the attachments then remain in the storage system, where you must remove them yourself.

With --node, the command removes local volumes that no service uses, even one that is scaled to 0. It also removes the
containers of the ended tasks that had them, with their logs. A volume that is incomplete can always be removed.

` + strings.Replace(localvolume.Needs, "do this", "use --node", 1)
	cmd.Example = "  ctl volume rm data\n  ctl volume rm --node worker-1 shop_data"
	cmd.Flags().StringVar(&node, "node", "", "remove local volumes from this `NODE`")
	image = localvolume.AddImageFlag(cmd.Flags())
	cmd.Flags().BoolVarP(&force, "force", "f", false, "only forget the volume: do not call its driver, and do not delete its data")
	cmd.Flags().BoolVar(&purge, "purge", false, "also delete all versions of the object immediately, so that it cannot be restored")
	env.AddYes(cmd.Flags(), askDelete)
	return cmd
}

func removeLocal(ctx context.Context, calls localvolume.Calls, node string, names []string) error {
	on, err := onNode(ctx, calls.Client, "", node)
	if err != nil {
		return err
	}
	return verbs.Each(names, func(name string) error {
		if err := calls.Remove(ctx, &holdfast.NodeVolume{NodeID: on.NodeID, Name: name}); err != nil {
			return err
		}
		return verbs.PrintRemoved(calls.Env, name, name, "Removed volume "+name+" from node "+node+".")
	})
}

// withHintOfNode adds a hint to the errors for names that are no cluster volume.
func withHintOfNode(err error) error {
	all, _ := errors.AsType[cli.Errors](err)
	for _, one := range all {
		if e, ok := errors.AsType[*errkind.Error](one); ok && e.Kind == errkind.NotFound {
			e.Hint = cmp.Or(e.Hint, "to remove a local volume, add --node")
		}
	}
	return err
}

func confirmDeletion(ctx context.Context, env *command.Env, names []string, node string) error {
	volumes := "the volume "
	if len(names) > 1 {
		volumes = "the volumes "
	}
	volumes += cli.Clean(strings.Join(names, ", "))
	if node != "" {
		volumes += " on node " + cli.Clean(node)
	}
	return env.Ask(ctx, command.Question{
		Name: askDelete, Causes: []string{"this deletes all data in " + volumes}, IsRemoval: true, Prompt: "This cannot be undone. Continue?",
	})
}
