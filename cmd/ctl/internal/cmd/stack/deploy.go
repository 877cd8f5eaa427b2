package stack

import (
	"context"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/registry"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/errkind"
	"holdfast/internal/model/orchestration/specwarn"
)

type deployOptions struct {
	files
	releaseFlags
	atomic  bool
	resolve registry.PinFlag
	auth    registry.Flag
	wait    rollout.Wait
}

func newDeploy(env *command.Env) *cobra.Command {
	o := &deployOptions{}
	cmd := &cobra.Command{
		Use:     "deploy -c FILE [flags] NAME",
		Aliases: []string{"up"},
		Short:   "Deploy or update a stack from Compose files, in one transaction",
		Long: "Deploy or update a stack from Compose files, in one transaction.\n" +
			"Each deployment that changes something creates a release, which \"ctl stack rollback\" can deploy again.\n\n" +
			"If another deployment creates a release while this one reads the stack, this one fails without changing anything.\n" +
			"A deployment replaces a release that is still pending. It asks before it stops the run of an unscheduled job.\n" +
			"If a stack is too large for one request, its secrets and configs are stored first.\n\n" + rollout.HelpRelease + "\n\n" +
			"With --atomic, if the release fails, the managers undo its changes in a new release.\n" +
			"If there is no successful release, or if the rollback also fails, the services are left as they are.\n" +
			"The command waits for the rollback to finish, and exits with code 1.",
		Example: `  ctl stack deploy -c app.yml shop
  ctl stack deploy -c app.yml -c prod.yml -m 'new shop front' shop
  ctl stack deploy --atomic -c app.yml shop
  ctl stack deploy -c app.yml --dry-run shop`,
		Args: usage.ExactArgs(1),
		RunE: o.wait.Run(env, func(ctx context.Context, c *client.Client, args []string) error {
			return runDeploy(ctx, env, c, o, args[0])
		}),
	}
	o.files.addFlags(cmd.Flags())
	o.files.addPrune(cmd.Flags())
	o.releaseFlags.addFlags(cmd.Flags())
	o.auth.AddFlag(cmd.Flags())
	o.wait.AddFlag(cmd.Flags())
	env.AddYes(cmd.Flags(), deployQuestions()...)
	cmd.Flags().BoolVar(&o.atomic, "atomic", false, "if the release fails, undo its changes")
	o.resolve.AddFlag(cmd.Flags())
	return cmd
}

func runDeploy(ctx context.Context, env *command.Env, c *client.Client, o *deployOptions, name string) error {
	if err := o.resolve.Check(env); err != nil {
		return err
	}
	loaded, err := o.read(ctx, env, name)
	if err != nil {
		return err
	}
	// This comes first, so that the deployment fails if another one changes the services after they were read.
	expect, err := o.expect(ctx, c, name)
	if err != nil {
		return err
	}
	r, stored, err := o.acceptFor(ctx, env, c, loaded)
	if err != nil {
		return err
	}
	ctx, restarted := env.RestartTimeout(ctx) // see acceptFor
	defer restarted()
	var containers []*api.ContainerSpec
	for i := range r.Services {
		containers = append(containers, r.Services[i].Task.GetContainer())
		spec, nodes := &r.Services[i], c.Nodes(ctx, nil)
		for _, warning := range slices.Concat(specwarn.Socket(spec, nodes), specwarn.Constraints(spec, nodes), specwarn.Engines(spec, nodes)) {
			env.Notef("warning: service %s: %s", spec.Annotations.Name, warning)
		}
	}

	if err := o.auth.Apply(ctx, env, containers...); err != nil {
		return err
	}
	keptBuilds, err := pinImages(ctx, env, stored, &o.resolve, r)
	if err != nil {
		return err
	}
	if err := stored.keepSkipped(ctx, env, c, r, loaded.Skipped); err != nil {
		return err
	}
	r.DryRun, r.MaxHistory, r.Atomic = o.dryRun, o.history, o.atomic
	r.Expect = &holdfast.DeployRequest_ExpectRelease{ExpectRelease: expect}
	r.ExpectIgnoresRecorded = !o.flags.Changed(expectFlag)
	if err := stage(ctx, env, c, r); err != nil {
		return err
	}

	questions, err := o.questions(ctx, c, r, stored, loaded.Unset)
	if err != nil {
		return err
	}
	ctx, cancel, err := o.confirm(ctx, env, append(questions, keptBuilds))
	defer cancel()
	if err != nil {
		return err
	}

	done, err := c.Stacks().Deploy(ctx, r)
	if err != nil {
		return err
	}
	if !o.dryRun {
		o.wait.ForRelease(name, done.Release, done.Revision)
	}

	for _, name := range done.KeptRotations {
		env.Notef("%s keeps its rotated data, because its file has not changed since the last release", name)
	}

	// Before the first release, the stack may have been deployed by another tool.
	return printDeployed(env, name, done, o.dryRun, done.Release > 1)
}

// releaseFlags are the flags that deploy and rollback share.
type releaseFlags struct {
	dryRun   bool
	history  uint32 // 0 for the default of the managers
	expected uint64
	flags    *pflag.FlagSet
}

const expectFlag = "expect-revision"

func (f *releaseFlags) addFlags(fs *pflag.FlagSet) {
	f.flags = fs
	fs.BoolVar(&f.dryRun, "dry-run", false, "show what would change, without changing it")
	fs.Uint32Var(&f.history, "history", 0, "keep only the last `N` releases; the deployed release is always kept (default 10)")
	fs.Uint64Var(&f.expected, expectFlag, 0, "fail unless release `N` is still the deployed release; "+
		"0 expects no deployed release (default: the release that is deployed when the command starts)")
}

// expect returns the release that must still be deployed when the command changes the stack. By default this is the one
// that is deployed now, so that two people do not undo each other's work.
func (f *releaseFlags) expect(ctx context.Context, c *client.Client, stack string) (uint64, error) {
	if f.flags.Changed(expectFlag) {
		return f.expected, nil
	}
	r, err := c.Stacks().History(ctx, &holdfast.StackHistoryRequest{Name: stack})
	if err != nil && !errkind.Is(err, errkind.NotFound) {
		return 0, err
	}
	return currentOf(r).GetNumber(), nil
}
