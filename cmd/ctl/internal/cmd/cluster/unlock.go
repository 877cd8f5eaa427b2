package cluster

import (
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/errkind"
	"holdfast/internal/ca"
)

func newUnlock(env *command.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "unlock",
		Short: "Unlock a manager that is waiting for the unlock key",
		Long: `Unlock the manager on this machine. The unlock key is read from the terminal or from standard input.

A manager normally fetches the key from the other managers when it starts. You need this command only if all
managers were down, or if this manager's certificate has expired.

A manager engine is locked with the same key. After a restart, first unlock the managers, and then run
"docker swarm unlock" on each manager engine.`,
		Example: "  ctl cluster unlock",
		Args:    usage.NoArgs,
	}
	cmd.RunE = env.Run(func(ctx context.Context, c *client.Client, _ []string) error {
		key, err := env.Streams.ReadSecret("Unlock key: ")
		if err != nil {
			return fmt.Errorf("cannot read the unlock key: %w", err)
		}
		if _, err := c.Cluster().Unlock(ctx, &holdfast.UnlockRequest{Key: key}); err != nil {
			return err
		}
		return env.Printf("Unlocked.")
	})
	return cmd
}

func newUnlockKey(env *command.Env) *cobra.Command {
	var rotate bool
	cmd := &cobra.Command{
		Use:     "unlock-key [flags]",
		Short:   "Show or rotate the unlock key",
		Example: "  ctl cluster unlock-key -q",
		Args:    usage.NoArgs,
	}
	cmd.Flags().BoolVar(&rotate, "rotate", false, "replace the unlock key with a new one")
	cmd.RunE = env.Run(func(ctx context.Context, c *client.Client, _ []string) error {
		if rotate {
			if _, err := update(ctx, c, nil, &api.KeyRotation{ManagerUnlockKey: true}); err != nil {
				return err
			}
			env.Donef("Replaced the unlock key.")
		}
		return printUnlockKey(ctx, env, c)
	})
	return cmd
}

// printUnlockKey prints the key that unlocks managers.
func printUnlockKey(ctx context.Context, env *command.Env, c *client.Client) error {
	isPending := func() bool {
		found, err := find(client.ReadLocal(ctx), c)
		return err == nil && found.UnshownUnlockKey != nil
	}
	wasPending := isPending()

	r, err := api.NewCAClient(c.Conn()).GetUnlockKey(ctx, &api.GetUnlockKeyRequest{})
	if err != nil {
		return err
	}
	if len(r.UnlockKey) == 0 {
		return errkind.New(errkind.Refused, "autolock is not enabled, so there is no unlock key").
			WithHint("to enable autolock: ctl cluster update --autolock")
	}
	if err := showUnlockKey(env, ca.FormatUnlockKey(r.UnlockKey)); err != nil {
		return err
	}

	// The manager confirms the key too, and may have done so already. Only this call lets the command wait for the manager engines.
	digest := sha256.Sum256(r.UnlockKey)
	if wasPending || isPending() {
		_, err = c.Access().ConfirmUnlockKey(ctx, &holdfast.ConfirmUnlockKeyRequest{Digest: digest[:]})
		return err
	}
	return nil
}

func showUnlockKey(env *command.Env, key string) error {
	if !env.HumanOutput() {
		return env.Printf("%s", key)
	}
	return env.Printf(`When a manager restarts, another running manager unlocks it. If all managers were down, run

    ctl cluster unlock

and enter this key. A manager engine that has restarted then needs the same key for "docker swarm unlock".
Store the key in a safe place, not on a manager. Without it, the managers' state cannot be recovered.

    %s`, key)
}
