package member

import (
	"cmp"
	"context"
	"strconv"
	"sync"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
	"holdfast/internal/wire/diagnosis"
)

// logLevel is the level of one manager, as -o json prints it.
type logLevel struct {
	RaftID   uint64 `json:"raftId,string"`
	Hostname string `json:"hostname"`
	Level    string `json:"level"` // empty if the manager did not answer

	err error
}

func newLogLevel(env *command.Env) *cobra.Command {
	var only string
	cmd := &cobra.Command{
		Use:   "log-level [flags] [LEVEL]",
		Short: "Show or change the managers' log level",
		Long: `Show or change the managers' log level: debug, info, warn or error. A manager keeps the level until it restarts.

The command works without a leader. If a manager is unreachable, the command still changes the level of the other
managers, and then fails.`,
		Example: "  ctl member log-level debug\n  ctl member log-level --member m2 info",
		Args:    usage.MaxArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			if len(args) == 0 {
				return runLogLevel(ctx, env, c, only, "")
			}
			if _, err := diagnosis.ParseLevel(args[0]); err != nil {
				return cli.Usagef("%v", err)
			}
			return runLogLevel(ctx, env, c, only, args[0])
		}),
	}
	cmd.Flags().StringVar(&only, "member", "", "select only the manager with this `NAME` or ID (default: all managers)")
	return cmd
}

func runLogLevel(ctx context.Context, env *command.Env, c *client.Client, only, level string) error {
	members, err := list(client.ReadLocal(ctx), c)
	if err != nil {
		return err
	}
	if only != "" {
		m, err := resolve(members, only)
		if err != nil {
			return err
		}
		members = []*holdfast.Member{m}
	}
	levels := make([]logLevel, len(members))
	var group sync.WaitGroup
	for i, m := range members {
		group.Go(func() {
			r, err := c.Support().LogLevel(ctx, &holdfast.LogLevelRequest{RaftID: m.RaftID, Level: level})
			levels[i] = logLevel{RaftID: m.RaftID, Hostname: m.Hostname, Level: r.GetLevel(), err: errkind.Naming(err, "member", m.Hostname)}
		})
	}
	group.Wait()
	if err := cli.PrintList(env.Printer(), levelView(), levels); err != nil {
		return err
	}
	var errs cli.Errors
	for _, l := range levels {
		if l.err != nil {
			errs = append(errs, l.err)
		}
	}
	if len(errs) > 0 {
		return errs
	}
	if level != "" {
		env.Donef("Set the log level of %s to %s.", display.Count(len(levels), "manager"), level)
	}
	return nil
}

func levelView() cli.View[logLevel] {
	id := func(l logLevel) string { return strconv.FormatUint(l.RaftID, 10) }
	name := func(l logLevel) string { return l.Hostname }
	order := func(a, b logLevel) int { return display.CompareNames(a.Hostname, b.Hostname) }
	return cli.View[logLevel]{ID: id, Name: name, Order: order, Columns: []cli.Column[logLevel]{
		{Title: "RAFT ID", Holds: holds.ID, Value: id, Fit: cli.Fit{Where: cli.InFull}},
		{Title: "HOSTNAME", Holds: holds.Name | holds.Essential, Value: name},
		{Title: "LEVEL", Value: func(l logLevel) string { return cmp.Or(l.Level, "unknown") }},
	}}
}
