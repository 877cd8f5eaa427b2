package cluster

import (
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/internal/cli"
)

// compacted is the output with -o json.
type compacted struct {
	Floor uint64 `json:"floor,string"`
}

func newCompact(env *command.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "compact [flags] [REVISION]",
		Short: "Delete the history before a revision",
		Long: "Delete the history before a revision, by default the current one.\n" +
			"Prints the oldest revision that can still be read.",
		Args: usage.MaxArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			return runCompact(ctx, env, c, args)
		}),
	}
}

func runCompact(ctx context.Context, env *command.Env, c *client.Client, args []string) error {
	req := &holdfast.CompactRequest{}
	if len(args) > 0 {
		// The API takes 0 for the current revision, which is hardly what somebody who types 0 means.
		point, err := past.ParsePoint(env, args[0])
		if err != nil {
			return err
		}
		if req.Revision, err = point.Revision(ctx, c, nil, nil); err != nil {
			return err
		}
		if req.Revision == 0 {
			return cli.Usagef("%q is not a revision: it must be a number, 1 or higher", args[0])
		}
	}
	r, err := c.Cluster().Compact(ctx, req)
	if err != nil {
		return err
	}
	p := env.Printer()
	switch p.Format {
	case cli.JSON:
		return p.JSON(compacted{Floor: r.Floor})
	case cli.ID, cli.Name:
		return env.Printf("%d", r.Floor)
	}

	defer env.Donef("Deleted the changes before revision %d. Earlier versions of specs and releases are kept.", r.Floor)
	if env.OnlyConfirms() {
		return nil
	}
	return cli.PrintTable(env.Streams.Out, []string{"FLOOR"}, [][]string{{strconv.FormatUint(r.Floor, 10)}})
}
