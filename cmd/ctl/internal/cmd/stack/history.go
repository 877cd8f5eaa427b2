package stack

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/internal/cli"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/orchestration/verdict"
)

type historyOptions struct {
	newest uint64
}

func newHistory(env *command.Env) *cobra.Command {
	o := &historyOptions{}
	cmd := &cobra.Command{
		Use:   "history [flags] NAME",
		Short: "Show the releases of a stack",
		Long: `Show the releases of a stack, oldest first. Each entry shows who deployed the release and when, what it changed and
why, and its outcome.

A release has one of these statuses:
  pending      The outcome is not known yet.
  deployed     The release has succeeded.
  failed       The release has failed.
  aborted      "ctl service rollback" has aborted its canaries. In JSON, the status is "failed".
  superseded   A newer release exists, and this one has not failed.
  uninstalled  This was the last release when the stack was removed.

With -q, only release numbers are printed.`,
		Example: "  ctl stack history shop\n  ctl stack history -n 5 shop",
		Args:    usage.ExactArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			return runHistory(ctx, env, c, o, args[0])
		}),
	}
	cmd.Flags().Uint64VarP(&o.newest, "newest", "n", 0, "only show the newest `N` releases; 0 for all")
	return env.WithLocal(cmd)
}

func runHistory(ctx context.Context, env *command.Env, c *client.Client, o *historyOptions, name string) error {
	r, err := c.Stacks().History(ctx, &holdfast.StackHistoryRequest{Name: name})
	if err != nil {
		return err
	}
	shown := r.Releases
	if n := uint64(len(shown)); o.newest > 0 && o.newest < n {
		shown = shown[n-o.newest:]
	}
	return cli.PrintList(env.Printer(), historyView(shown), shown)
}

func historyView(shown []*holdfast.Release) cli.View[*holdfast.Release] {
	view := cli.View[*holdfast.Release]{
		ID: releaseNumber, Name: releaseNumber,
		Columns: []cli.Column[*holdfast.Release]{
			{Title: "RELEASE", Value: releaseNumber},
			{Title: "WHEN", Holds: holds.Time, Value: releaseTime},
			{Title: "WHO", Value: (*holdfast.Release).GetActor},
			{Title: "STATUS", Holds: holds.Essential, Value: releaseStatus},
			{Title: "CHANGED", Holds: holds.Essential, Value: past.ReleaseChanges},
			{Title: "MESSAGE", Holds: holds.Message, Value: (*holdfast.Release).GetMessage},
		},
	}
	if slices.ContainsFunc(shown, hasFailed) {
		view.Columns = append(view.Columns, cli.Column[*holdfast.Release]{
			Title: "FAILURE", Holds: holds.Sentence, Value: (*holdfast.Release).GetFailure,
		})
	}
	return view
}

func hasFailed(r *holdfast.Release) bool { return r.GetFailure() != "" }

// releaseStatus returns the status of a release, and says if its canaries were never promoted.
func releaseStatus(r *holdfast.Release) string {
	if verdict.HasOnlyAborts(r) {
		return "aborted"
	}
	if promotion := verdict.Promotion(r.NeverPromoted, r.Aborted); promotion != "" {
		return r.Status + " (" + promotion + ")"
	}
	return r.Status
}
