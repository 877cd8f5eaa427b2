package stack

import (
	"cmp"
	"context"
	"slices"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/change"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/cmd/ctl/internal/volumecheck"
)

type rollbackOptions struct {
	releaseFlags
	to   uint64
	wait rollout.Wait
}

func newRollback(env *command.Env) *cobra.Command {
	o := &rollbackOptions{}
	cmd := &cobra.Command{
		Use:   "rollback [flags] NAME",
		Short: "Roll a stack back to an earlier release",
		Long: "Roll a stack back to an earlier release. By default, this takes back only what the deployed release has\n" +
			"changed, together with the releases just before it that did not succeed. Other changes stay.\n" +
			"With --to, it deploys that release exactly as it was.\n" +
			"The rollback is one transaction, and creates a new release.\n\n" + rollout.HelpRelease,
		Example: "  ctl stack rollback shop\n  ctl stack rollback shop --to 3",
		Args:    usage.ExactArgs(1),
		RunE: o.wait.Run(env, func(ctx context.Context, c *client.Client, args []string) error {
			return runRollback(ctx, env, c, o, args[0])
		}),
	}
	o.addFlags(cmd.Flags())
	o.wait.AddFlag(cmd.Flags())
	env.AddYes(cmd.Flags(), command.AskSwarm, volumecheck.Ask, change.AskStopJob)
	cmd.Flags().Uint64Var(&o.to, "to", 0, "`NUMBER` of the release to roll back to")
	return cmd
}

func runRollback(ctx context.Context, env *command.Env, c *client.Client, o *rollbackOptions, name string) error {
	expect, err := o.expect(ctx, c, name)
	if err != nil {
		return err
	}
	warnOfFailedRelease(ctx, env, c, name, o.to)
	rollback := func(ctx context.Context, dryRun bool) (*holdfast.DeployResponse, error) {
		return c.Stacks().Rollback(ctx, &holdfast.RollbackRequest{
			Name: name, Number: o.to, DryRun: dryRun, MaxHistory: o.history,
			Expect: &holdfast.RollbackRequest_ExpectRelease{ExpectRelease: expect}, ExpectIgnoresRecorded: !o.flags.Changed(expectFlag),
		})
	}
	apply := func(ctx context.Context) error {
		done, err := rollback(ctx, o.dryRun)
		if err != nil {
			return err
		}
		if !o.dryRun {
			o.wait.ForRelease(name, done.Release, done.Revision)
		}
		if err := printDeployed(env, name, done, o.dryRun, false); err != nil { // another rollback may be refused, or go further back
			return err
		}
		o.explain(ctx, env, c, name, done, !o.dryRun)
		return nil
	}

	// If the dry run fails, the rollback says why.
	var questions []command.Question
	if planned, failure := rollback(ctx, true); failure == nil {
		if questions, err = change.RollbackQuestions(ctx, c, name, o.to, planned); err != nil {
			return err
		}
	}
	if o.dryRun {
		env.Warn(questions...)
		return apply(ctx)
	}

	ctx, cancel, err := env.Agree(ctx, questions...)
	defer cancel()
	if err != nil {
		return err
	}
	return env.ChangeOrConfirm(ctx, c, func(preview *command.Env) (bool, error) {
		planned, err := rollback(ctx, true)
		if err != nil {
			return false, err
		}
		err = printDryRun(preview, name, planned)
		o.explain(ctx, preview, c, name, planned, false)
		return true, err
	}, apply)
}

// explain says where a rollback leads, and what it skips and keeps. withFields adds what goes back, which a dry run has shown already.
func (o *rollbackOptions) explain(
	ctx context.Context, env *command.Env, c *client.Client, stack string, r *holdfast.DeployResponse, withFields bool,
) {
	target := cmp.Or(o.to, r.RollbackOf)
	if target == 0 { // the answer to a repeated request lacks it if the rollback had created no release
		return
	}
	if o.to == 0 {
		past.WarnOfSkippedReleases(ctx, env, c, stack, target, r.Release)
	}
	if env.Quiet() {
		return
	}

	env.Notef("the stack returns to release %d", target)
	hasFields := false
	for _, change := range r.Changes {
		if withFields && change.Kind == holdfast.Kind_KIND_SERVICE && len(change.Fields) > 0 {
			past.NoteGoesBack(env, change.Name, change.Fields)
			hasFields = true
		}
	}

	// The managers name no fields if they deploy a release as it was.
	isUpdate := func(change *holdfast.StackChange) bool { return change.Action == holdfast.StackChange_UPDATED }
	if withFields && !hasFields && slices.ContainsFunc(r.Changes, isUpdate) {
		past.NoteWhatWentBack(ctx, env, c, r.Revision)
	}
	past.NoteKept(env, stack, target, r.Kept)
}

// warnOfFailedRelease prints a warning if the release with a number has failed. If the history cannot be read, the rollback says why.
func warnOfFailedRelease(ctx context.Context, env *command.Env, c *client.Client, name string, number uint64) {
	if number == 0 { // the default is never a failed release
		return
	}
	history, err := c.Stacks().History(ctx, &holdfast.StackHistoryRequest{Name: name})
	if err != nil {
		return
	}
	if warning := past.FailedRelease(name, history.Releases, number); warning != "" {
		env.Notef("warning: %s", warning)
	}
}
