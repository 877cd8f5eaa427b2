package cluster

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/cli"
	"holdfast/internal/handbacktext"
)

func newHandBack(env *command.Env) *cobra.Command {
	var yes, dryRun bool
	cmd := &cobra.Command{
		Use:   "hand-back [flags]",
		Short: "Give the cluster to its manager engines, as a swarm of Docker's",
		Long: `Give the present state to the manager engines, which go on as the managers of an ordinary Docker swarm.
No container restarts, unless this says so before it asks. If it is interrupted, run it again.
Without running managers, use: managerd hand-back`,
		Example: "  ctl cluster hand-back --dry-run",
		Args:    command.NoArgs,
	}
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "go on without asking")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only say what would be lost")
	cmd.RunE = env.RunLong(func(ctx context.Context, c *client.Client, _ []string) error {
		r, err := c.Migration().HandBack(ctx, &holdfast.HandBackRequest{DryRun: true})
		if err != nil {
			return err
		}
		if err := printLines(env, handbacktext.Plan(r)); err != nil || dryRun {
			return err
		}
		if err := env.Ask(ctx, handbacktext.Question, yes); err != nil {
			return err
		}
		if r, err = c.Migration().HandBack(ctx, &holdfast.HandBackRequest{}); err != nil {
			return err
		}
		return printLines(env, handbacktext.Done(r))
	})
	return cmd
}

func printLines(env *command.Env, lines []string) error {
	for _, line := range lines {
		if err := env.Printf("%s", cli.Clean(line)); err != nil {
			return err
		}
	}
	return nil
}
