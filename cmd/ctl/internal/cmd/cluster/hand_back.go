package cluster

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/internal/cli"
	"holdfast/internal/model/clusterstate"
)

const (
	askHandBack = "hand-back"
	askAbort    = "abort"
)

func newHandBack(env *command.Env) *cobra.Command {
	var dryRun, abort, force bool
	var accept []string
	cmd := &cobra.Command{
		Use:   "hand-back [flags]",
		Short: "Hand the cluster back to its manager engines as a Docker swarm",
		Long: `Transfer the current state to the manager engines, which become the managers of an ordinary Docker swarm. No
containers restart, unless the command warns you of it before asking for confirmation.

If the command is interrupted, run it again. If the hand-back cannot be completed, use --abort to make the cluster
accept writes again.

If no managers are running, use "managerd hand-back" instead.`,
		Example: "  ctl cluster hand-back --dry-run",
		Args:    usage.NoArgs,
	}
	env.AddYes(cmd.Flags(), askHandBack, askAbort)
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only show what would be lost")
	cmd.Flags().BoolVar(&abort, "abort", false, "cancel a hand-back that no engine has accepted, and keep using Holdfast")
	cmd.Flags().BoolVar(&force, "force", false, "with --abort, demote the engines that have accepted the state or do not respond")
	cmd.Flags().StringSliceVar(&accept, "accept", nil, clusterstate.AcceptUsage)
	cmd.RunE = env.RunLong(func(ctx context.Context, c *client.Client, _ []string) error {
		switch {
		case abort:
			return abortHandBack(ctx, env, c, &holdfast.AbortHandBackRequest{DryRun: dryRun, Force: force})
		case force:
			return cli.Usagef("--force needs --abort")
		}
		r, err := c.Migration().HandBack(ctx, &holdfast.HandBackRequest{DryRun: true})
		if err != nil {
			return err
		}
		if err := printLines(env, clusterstate.HandBackPlan(r)); err != nil {
			return err
		}
		if err := clusterstate.CheckAccepted(r, accept); err != nil || dryRun {
			return err
		}
		question := command.Question{
			Name: askHandBack, Causes: []string{"Docker takes over the cluster"}, IsShown: true, Prompt: clusterstate.HandBackQuestion,
		}
		if err := env.Ask(ctx, question); err != nil {
			return err
		}
		if r, err = c.Migration().HandBack(ctx, &holdfast.HandBackRequest{Accept: accept}); err != nil {
			return err
		}
		return printLines(env, clusterstate.HandBackDone(r))
	})
	return cmd
}

func abortHandBack(ctx context.Context, env *command.Env, c *client.Client, asked *holdfast.AbortHandBackRequest) error {
	r, err := c.HandBacks().Abort(ctx, &holdfast.AbortHandBackRequest{DryRun: true, Force: asked.Force})
	if err != nil {
		return err
	}
	plan := "No manager engine has accepted the cluster's state."
	if len(r.Demoted) > 0 {
		plan = "These engines will be demoted, and changes made through them will be lost: " + strings.Join(r.Demoted, ", ")
	}
	if err := printLines(env, []string{plan}); err != nil || asked.DryRun {
		return err
	}
	question := command.Question{
		Name: askAbort, Causes: []string{"the hand-back is aborted"}, IsShown: true, Prompt: clusterstate.AbortQuestion,
	}
	if err := env.Ask(ctx, question); err != nil {
		return err
	}
	if r, err = c.HandBacks().Abort(ctx, asked); err != nil {
		return err
	}
	lines := []string{"The hand-back was aborted, and the cluster accepts writes again."}
	if len(r.Demoted) > 0 {
		lines = append(lines, "Run \"docker swarm leave --force\" on these engines and on the workers that have connected to them, "+
			"then rejoin the cluster: "+
			strings.Join(r.Demoted, ", "))
	}
	return printLines(env, lines)
}

func printLines(env *command.Env, lines []string) error {
	for _, line := range lines {
		if err := env.Printf("%s", cli.Clean(line)); err != nil {
			return err
		}
	}
	return nil
}
