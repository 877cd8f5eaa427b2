package service

import (
	"context"
	"errors"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/change"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/cmd/ctl/internal/volumecheck"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/verdict"
	"holdfast/internal/model/servicespec"
)

type rollbackOptions struct {
	to     target
	dryRun bool
	wait   rollout.Wait
}

func newRollback(env *command.Env) *cobra.Command {
	o := &rollbackOptions{}
	cmd := &cobra.Command{
		Use:   "rollback [flags] NAME|ID",
		Short: "Roll a service back to an earlier version",
		Long: "Roll a service back to an earlier version. The default is the newest one that was stable, or else the newest one\n" +
			"that has not failed. The command names that version and what changes, and warns of each version that it skips.\n\n" +
			"It ignores versions that differ only in the number of replicas, and keeps that number. If the last\n" +
			"change was a scaling, a warning says how to take back only the scaling. If the service has no other spec to return\n" +
			"to, the rollback takes back that scaling. A version that you name by its number also sets the number of replicas.\n" +
			"To list the versions and their outcomes, run \"ctl service history\".\n\n" + rollout.Help,
		Example: "  ctl service rollback web\n  ctl service rollback web --to 3\n  ctl service rollback web --to stable\n" +
			"  ctl service rollback web --dry-run",
		Args: usage.ExactArgs(1),
		RunE: o.wait.Run(env, func(ctx context.Context, c *client.Client, args []string) error { return o.run(ctx, env, c, args[0]) }),
	}
	o.wait.AddFlag(cmd.Flags())
	env.AddYes(cmd.Flags(), command.AskSwarm, volumecheck.Ask)
	cmd.Flags().Var(&o.to, "to", "`NUMBER` of the version to roll back to, or \"stable\" for the last version that ran stably")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "show the version and what would change, without changing it")
	return cmd
}

func (o *rollbackOptions) run(ctx context.Context, env *command.Env, c *client.Client, name string) error {
	r := &holdfast.Restore{Kind: holdfast.Kind_KIND_SERVICE, Rollback: true, Number: o.to.number}
	if o.to.stable {
		s, choice, err := lastStable(ctx, c, name)
		if err != nil {
			return err
		}
		stable := choice.Target
		// A script may run this after an automatic rollback, or twice.
		if servicespec.SameButForReplicas(&stable.Object.GetService().Spec, &s.Spec) {
			env.Notef("%s already has the spec of version %d, which is its last stable version", s.Spec.Annotations.Name, stable.Number)
			if o.dryRun {
				return past.PrintRollbackPlan(env, s, s, stable.Number)
			}
			o.wait.For(s.ID)
			return command.PrintChanged(env, kinds.Service(), s)
		}
		past.Warn(env, choice.Warnings(s.Spec.Annotations.Name))
		r.Number, r.KeepReplicas = stable.Number, true
	}
	if o.dryRun {
		planned, err := past.PlanRollback(ctx, env, c, r, name)
		if err == nil {
			warnOfEarlierData(ctx, env, c, planned)
		}
		return err
	}
	if err := past.RunRestore(ctx, env, c, kinds.Service(), r, name); err != nil {
		return err
	}
	// The rollback has succeeded in any case, so an error is left out.
	if found, _ := command.FindAs[*api.Service](ctx, c, kinds.Service(), holdfast.Selector{IDs: []string{r.ID}}); len(found) > 0 {
		warnOfEarlierData(ctx, env, c, found[0])
	}
	o.wait.For(r.ID)
	return nil
}

// warnOfEarlierData warns if a rollback returns to secrets or configs whose names now belong to their successors.
func warnOfEarlierData(ctx context.Context, env *command.Env, c *client.Client, s *api.Service) {
	lines := change.EarlierDataWarnings(ctx, c, s)
	past.Warn(env, lines)
	if len(lines) > 0 {
		env.Notef("a tool that looks up the name when it edits the service brings the newer content back; " +
			"to prevent that, rotate to the earlier content")
	}
}

// lastStable returns a service, and the newest of its versions that ran stably. That may be the current one.
func lastStable(ctx context.Context, c *client.Client, name string) (*api.Service, verdict.Choice, error) {
	found, err := command.Resolve(ctx, c, kinds.Service(), name)
	if err != nil {
		return nil, verdict.Choice{}, err
	}
	s, _ := found.(*api.Service)
	versions, err := past.ServiceVersions(ctx, c, s.ID)
	if err != nil {
		return nil, verdict.Choice{}, err
	}
	if choice := verdict.LastStable(s, versions); choice.Target != nil {
		return s, choice, nil
	}
	return nil, verdict.Choice{}, errkind.New(errkind.NotFound, "has no version that is known to have run stably").On("service", name).
		WithHint("choose a version from ctl service history %s, and run ctl service rollback %[1]s --to NUMBER", name)
}

// target is the value of --to.
type target struct {
	number uint64
	stable bool
}

// Set implements pflag.Value.
func (t *target) Set(text string) error {
	number, err := strconv.ParseUint(strings.TrimPrefix(text, "v"), 0, 64)
	*t = (target{number: number, stable: text == "stable"})
	if err != nil && !t.stable {
		return errors.New(`must be the number of a version, or "stable"`)
	}
	return nil
}

// String implements pflag.Value.
func (t *target) String() string {
	if t.stable {
		return "stable"
	}
	return strconv.FormatUint(t.number, 10)
}

// Type implements pflag.Value. The flag was released with this type, and still accepts all of its values.
func (*target) Type() string { return "uint64" }
