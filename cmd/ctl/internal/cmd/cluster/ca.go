package cluster

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/errkind"
	"holdfast/internal/cli"
)

const rotationPoll = 500 * time.Millisecond

func newCA(env *command.Env) *cobra.Command {
	var rotate, force, detach bool
	cmd := &cobra.Command{
		Use:   "ca [flags]",
		Short: "Show or rotate the cluster's CA",
		Long: `Print the cluster's CA certificate.

With --rotate, replace the CA. Nodes receive new certificates while they keep running. When all nodes have a new
certificate, the old CA is no longer trusted. The join tokens then change, and users need new client certificates.

The command waits for the rotation to finish. If you interrupt the command, the rotation continues, and
"ctl cluster status" shows the nodes that it is waiting for.

Make a new backup after the rotation. Engines do not trust a cluster that is restored from an older backup.

With --force, finish a rotation in progress without waiting for the remaining engines. Those engines must leave the
cluster and join it again.`,
		Example: "  ctl cluster ca --rotate",
		Args:    usage.NoArgs,
	}
	cmd.Flags().BoolVar(&rotate, "rotate", false, "replace the CA with a new one")
	cmd.Flags().BoolVar(&detach, "detach", false, "do not wait until all nodes have new certificates")
	cmd.Flags().BoolVar(&force, "force", false, "finish the rotation in progress without waiting for the remaining engines")
	cmd.RunE = env.RunLong(func(ctx context.Context, c *client.Client, _ []string) error {
		found, err := find(ctx, c)
		switch {
		case err != nil:
		case force: // never together with a new rotation, which would lock all engines out
			found, err = forceRotation(ctx, env, c)
		case rotate:
			next := found.RootCA.LastForcedRotation + 1
			found, err = update(ctx, c, func(s *api.ClusterSpec) { s.CAConfig.ForceRotate = next }, nil)
		}
		changes := rotate || force
		if err == nil && changes && !detach {
			if err = waitRotated(ctx, env, c); err == nil {
				env.Donef("Replaced the CA.")
				found, err = find(ctx, c)
			}
		}
		if err == nil && changes {
			env.Notef("engines will not trust a cluster restored from a backup made before the rotation finished; " +
				"make a new backup: ctl cluster snapshot save FILE")
		}
		if err != nil {
			return err
		}
		return env.Printf("%s", strings.TrimSpace(string(found.RootCA.CACert)))
	})
	return cmd
}

// forceRotation ends a rotation, and says who is left out.
func forceRotation(ctx context.Context, env *command.Env, c *client.Client) (*api.Cluster, error) {
	st, err := c.Cluster().Status(ctx, &holdfast.StatusRequest{})
	if err != nil {
		return nil, err
	}
	found, err := update(ctx, c, nil, &api.KeyRotation{ForceRootRotation: true})
	if err == nil && len(st.OutdatedNodes) > 0 {
		env.Notef("no longer waiting for %s; engines in this list must leave the cluster and rejoin it; "+
			"for the join command, run: ctl cluster token worker",
			cli.Clean(strings.Join(st.OutdatedNodes, ", ")))
	}
	return found, err
}

// waitRotated waits until the authority is replaced, and says which nodes it waits for.
func waitRotated(ctx context.Context, env *command.Env, c *client.Client) error {
	for last := ""; ; {
		r, err := c.Cluster().Status(ctx, &holdfast.StatusRequest{})
		if err != nil {
			return err
		}
		if !r.ReplacingAuthority {
			return nil
		}
		if text := rotationText(r.OutdatedNodes); text != last {
			last = text
			env.Notef("%s", text)
		}
		select {
		case <-time.After(rotationPoll):
		case <-ctx.Done():
			return errkind.New(errkind.DeadlineReached, "stopped waiting, but the managers are still %s", last).
				WithHint("to finish the rotation without waiting for the remaining engines: ctl cluster ca --force")
		}
	}
}

// rotationText describes how far the replacement of the authority is.
func rotationText(outdated []string) string {
	const most = 5
	text := "rotating the CA"
	switch {
	case len(outdated) > most:
		return fmt.Sprintf("%s: waiting for %s and %d more nodes", text, strings.Join(outdated[:most], ", "), len(outdated)-most)
	case len(outdated) > 0:
		return fmt.Sprintf("%s: waiting for %s", text, strings.Join(outdated, ", "))
	}
	return text
}
