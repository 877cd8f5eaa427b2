// Package diff holds the command that compares all objects at two revisions: ctl diff.
package diff

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/internal/cli"
)

type options struct {
	from, to past.Point
	kind     string
	status   bool
}

// New returns the command "diff".
func New(env *command.Env) *cobra.Command {
	o := &options{}
	cmd := &cobra.Command{
		Use:   "diff --from REVISION [flags]",
		Short: "Show what changed in the cluster between two revisions",
		Long: "Show what changed in the cluster between two revisions, field by field.\n" + past.PointHelp + "\n\n" +
			past.DiffExitCodes,
		Example: "  ctl diff --from yesterday\n  ctl diff --from 120 --to 130 --kind service",
		Args:    usage.NoArgs,
	}
	fs := cmd.Flags()
	past.AddPoint(env, fs, &o.from, "from", "older `REVISION` (required); 0 is the empty cluster")
	past.AddPoint(env, fs, &o.to, "to", "newer `REVISION` (default: the current one)")
	fs.StringVar(&o.kind, "kind", "", "only compare objects of this `KIND`, such as service")
	past.AddStatusFlag(fs, &o.status)
	cmd.RunE = env.RunDiff(func(ctx context.Context, c *client.Client, _ []string) error {
		return run(ctx, env, c, o)
	})
	return env.WithLocal(cmd)
}

func run(ctx context.Context, env *command.Env, c *client.Client, o *options) error {
	if !o.from.Given() {
		return cli.Usagef("--from is required")
	}
	r := &holdfast.DiffRequest{}
	var err error
	if r.From, err = o.from.Revision(ctx, c, nil, nil); err != nil {
		return err
	}
	if r.To, err = o.to.Revision(ctx, c, nil, nil); err != nil {
		return err
	}
	if r.To == 0 && o.to.Given() {
		// The API takes 0 for the current revision, which is hardly what somebody who types 0 means.
		return cli.Usagef("--to: revisions start at 1; omit --to to use the current revision")
	}
	if o.kind != "" {
		k, err := command.KindNamed(o.kind)
		if err != nil {
			return cli.Usagef("--kind: %v", err)
		}
		r.Kind = k.Number
	}
	found, err := c.Diff(ctx, r)
	if err != nil {
		return err
	}
	if !o.status {
		past.DropStatus(r, found)
	}
	return past.PrintDiff(env, found)
}
