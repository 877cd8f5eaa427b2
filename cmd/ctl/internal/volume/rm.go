package volume

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/internal/model/kinds"
	"holdfast/internal/terminal/cli"
)

const askDelete = "delete-data"

func newRm(env *command.Env) *cobra.Command {
	var force, purge bool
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
		if !force && !env.IsAnswered(askDelete) {
			if err := confirmDeletion(cmd.Context(), env, names); err != nil {
				return err
			}
		}
		return remove(cmd, names)
	}
	cmd.Short = "Remove cluster volumes, and delete their data"
	cmd.Long = `Remove cluster volumes that no task uses. The driver deletes their data, and no command can bring it back.
A volume has the status "pending deletion" until its driver has deleted it.
On a terminal, the command asks for confirmation. Without one, it prints a warning and continues.

With --force, the managers only forget the volume, even if it is in use, and do not call the driver.
The data and the attachments then remain in the storage system, where you must remove them yourself.`
	cmd.Flags().BoolVarP(&force, "force", "f", false, "only forget the volume: do not call its driver, and do not delete its data")
	cmd.Flags().BoolVar(&purge, "purge", false, "also delete all versions of the object immediately, so that it cannot be restored")
	env.AddYes(cmd.Flags(), askDelete)
	return cmd
}

func confirmDeletion(ctx context.Context, env *command.Env, names []string) error {
	volumes := "the volume "
	if len(names) > 1 {
		volumes = "the volumes "
	}
	volumes += cli.Clean(strings.Join(names, ", "))
	return env.Ask(ctx, command.Question{
		Name: askDelete, Causes: []string{"this deletes all data in " + volumes}, IsRemoval: true, Prompt: "This cannot be undone. Continue?",
	})
}
