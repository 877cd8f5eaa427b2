package stack

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/registry"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/cmd/ctl/internal/volumecheck"
	"holdfast/errkind"
	"holdfast/internal/cli"
)

// uninstalled is the status of the last release of a stack that was removed.
const uninstalled = "uninstalled"

type diffOptions struct {
	files
	from, to uint64
	resolve  registry.PinFlag
}

func newDiff(env *command.Env) *cobra.Command {
	o := &diffOptions{}
	cmd := &cobra.Command{
		Use:   "diff [flags] NAME",
		Short: "Compare a stack with its releases or with Compose files",
		Long: "Compare a stack with its releases or with Compose files:\n\n" +
			"  diff NAME                     the deployed release with the current stack\n" +
			"  diff NAME --from N            release N with the current stack\n" +
			"  diff NAME --from N --to M     release N with release M\n" +
			"  diff NAME --to M              the current stack with release M\n" +
			"  diff NAME -c FILE             the current stack with the file\n" +
			"  diff NAME -c FILE --from N    release N with the file\n\n" +
			"For a config, the diff shows up to 200 changed lines, except to read-only users. For a secret, it shows only a digest.\n" +
			"That digest uses a random key of the leader, so it cannot confirm a guess, and it changes with the leader.\n\n" +
			past.DiffExitCodes,
		Example: "  ctl stack diff shop --from 3\n  ctl stack diff shop -c compose.yml",
		Args:    usage.ExactArgs(1),
	}
	fs := cmd.Flags()
	o.addFlags(fs)
	o.addPrune(fs)
	o.resolve.AddFlag(fs)
	fs.Uint64Var(&o.from, "from", 0, "older `RELEASE` (default: the deployed release; with --to or -c, the current stack)")
	fs.Uint64Var(&o.to, "to", 0, "newer `RELEASE` (default: the current stack)")
	cmd.RunE = env.RunDiff(func(ctx context.Context, c *client.Client, args []string) error {
		return runDiff(ctx, env, c, o, fs, args[0])
	})
	return cmd
}

func runDiff(ctx context.Context, env *command.Env, c *client.Client, o *diffOptions, fs *pflag.FlagSet, name string) error {
	if err := o.check(fs); err != nil {
		return err
	}
	r := &holdfast.CompareStackRequest{Name: name, From: o.from, To: o.to}
	var err error
	switch {
	case len(o.names) > 0:
		r.Request, err = o.request(ctx, env, c, name)
	case o.from == 0 && o.to == 0:
		r.From, err = deployedRelease(ctx, c, name)
	}
	if err != nil {
		return err
	}
	found, err := c.Stacks().Compare(ctx, r)
	if err != nil {
		return err
	}
	return printDiff(env, r, found)
}

// request returns the request that a deployment of the files would send.
func (o *diffOptions) request(ctx context.Context, env *command.Env, c *client.Client, name string) (*holdfast.DeployRequest, error) {
	if err := o.resolve.Check(env); err != nil {
		return nil, err
	}
	loaded, err := o.read(ctx, env, name)
	if err != nil {
		return nil, err
	}
	r, stored, err := o.acceptFor(ctx, env, c, loaded)
	if err != nil {
		return nil, err
	}
	ctx, restarted := env.RestartTimeout(ctx) // see acceptFor
	defer restarted()
	env.Warn(volumecheck.Question(stored.changedVolumes(r)))
	keptBuilds, err := pinImages(ctx, env, stored, &o.resolve, r)
	if err != nil {
		return nil, err
	}
	if err := stored.keepSkipped(ctx, env, c, r, loaded.Skipped); err != nil {
		return nil, err
	}
	env.Warn(keptBuilds)
	r.DryRun = true
	return r, stage(ctx, env, c, r)
}

func (o *diffOptions) check(fs *pflag.FlagSet) error {
	// The API takes 0 for the default, which is hardly what somebody who types 0 means.
	for flag, value := range map[string]uint64{"from": o.from, "to": o.to} {
		if value == 0 && fs.Changed(flag) {
			return cli.Usagef("--%s: releases start at 1", flag)
		}
	}
	if len(o.names) > 0 {
		if o.to != 0 {
			return cli.Usagef("-c and --to cannot be used together: the files take the place of the newer release")
		}
		return nil
	}
	for _, flag := range []string{"env-file", "profile", "strict", "prune", registry.PinFlagName} {
		if fs.Changed(flag) {
			return cli.Usagef("--%s requires a Compose file, -c FILE", flag)
		}
	}
	return nil
}

// currentOf returns the release that was deployed last, whether it has failed or not, or nil if the stack was removed.
func currentOf(history *holdfast.StackHistoryResponse) *holdfast.Release {
	if n := len(history.GetReleases()); n > 0 && history.Releases[n-1].Status != uninstalled {
		return history.Releases[n-1]
	}
	return nil
}

// deployedRelease returns the number of the deployed release, or an error if there is none.
func deployedRelease(ctx context.Context, c *client.Client, name string) (uint64, error) {
	history, err := c.Stacks().History(ctx, &holdfast.StackHistoryRequest{Name: name})
	if err != nil {
		return 0, err
	}
	if r := currentOf(history); r != nil {
		return r.Number, nil
	}
	n := len(history.Releases)
	if n == 0 {
		return 0, errkind.New(errkind.NotFound, "has no release").On("stack", name).
			WithHint("to create a release, deploy the stack with \"ctl stack deploy\"")
	}
	newest := history.Releases[n-1]
	return 0, errkind.New(errkind.Refused,
		"no release is deployed; the newest release, %d, is %s", newest.Number, newest.Status).
		On("stack", name).WithHint("choose a release to compare with: --from N")
}

// difference is the output with -o json.
type difference struct {
	Stack    string            `json:"stack"`
	From     string            `json:"from"`
	To       string            `json:"to"`
	Revision uint64            `json:"revision,string"`
	Objects  []past.ObjectDiff `json:"objects"`
}

func printDiff(env *command.Env, asked *holdfast.CompareStackRequest, r *holdfast.CompareStackResponse) error {
	to := side(asked.To)
	if asked.Request != nil {
		to = "files"
	}

	// The command compares in three directions, and the lines alone do not tell in which.
	if env.HumanOutput() && env.Printer().Width > 0 && len(r.Objects) > 0 {
		words := strings.NewReplacer("present", "the stack as it is now", "files", "the files")
		env.Notef("Changes from %s to %s:", words.Replace(side(asked.From)), words.Replace(to))
	}

	err := past.PrintObjectDiffs(env, r.Objects, func(all []past.ObjectDiff) any {
		return difference{Stack: asked.Name, From: side(asked.From), To: to, Revision: r.Revision, Objects: all}
	})
	if err == nil && len(r.Objects) > 0 {
		err = cli.Different{}
	}
	return err
}

// side returns the name of one side of the comparison for -o json.
func side(release uint64) string {
	if release == 0 {
		return "present"
	}
	return fmt.Sprintf("release %d", release)
}
