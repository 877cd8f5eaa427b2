package volume

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/cli"
	"holdfast/internal/kinds"
)

func newRm(env *command.Env) *cobra.Command {
	var force, purge bool
	cmd := command.NewRmBy(env, kinds.Volume(), func(ctx context.Context, c *client.Client, id string) error {
		if !purge {
			_, err := c.Control().RemoveVolume(ctx, &api.RemoveVolumeRequest{VolumeID: id, Force: force})
			return err
		}
		if force {
			return cli.Usagef("--force and --purge cannot be used together")
		}
		remove := &holdfast.Operation_Remove{Remove: &holdfast.Remove{Kind: holdfast.Kind_KIND_VOLUME, ID: id, Purge: true}}
		_, err := c.Objects().Txn(ctx, &holdfast.TxnRequest{Operations: []*holdfast.Operation{{Op: remove}}})
		return err
	})
	cmd.Short = "Remove cluster volumes, and delete their data"
	cmd.Long = `Remove cluster volumes that no task uses. The driver deletes their data, and no command can bring it back.
A volume has the status "pending deletion" until its driver has deleted it.

With --force, the managers only forget the volume, even if it is in use, and do not call the driver.
The data and the attachments then remain in the storage system, where you must remove them yourself.`
	cmd.Flags().BoolVarP(&force, "force", "f", false, "only forget the volume: do not call its driver, and do not delete its data")
	cmd.Flags().BoolVar(&purge, "purge", false, "also delete all versions of the object immediately, so that it cannot be restored")
	return cmd
}
