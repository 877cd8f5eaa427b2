package service

import (
	"context"
	"fmt"
	"slices"

	"github.com/gogo/protobuf/types"
	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/servicespec"
)

func newRuns(env *command.Env) *cobra.Command {
	return env.WithLocal(&cobra.Command{
		Use:   "runs [flags] NAME|ID",
		Short: "List the recent runs of a job",
		Long: `List the last 20 runs of a job. The list shows when each run was due, when it started and ended, and the reason for
any failure.

With -q, only the numbers of the runs that have started are printed.`,
		Example: "  ctl service runs backup",
		Args:    usage.ExactArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			s, err := command.ResolveAs[*api.Service](ctx, c, kinds.Service(), args[0])
			if err != nil {
				return err
			}
			if !servicespec.IsJob(&s.Spec) {
				return errkind.New(errkind.Invalid, "is not a job").On("service", s.Spec.Annotations.Name).WithHint("to see its tasks: ctl service ps %s", cli.Clean(args[0]))
			}
			runs := slices.Clone(s.JobRuns)
			slices.Reverse(runs) // the oldest first, as in a history
			p := env.Printer()
			if p.Format == cli.ID || p.Format == cli.Name {
				runs = slices.DeleteFunc(runs, func(r *api.JobRun) bool { return r.Outcome == api.JobRun_SKIPPED })
			}
			return cli.PrintList(p, runsView(), runs)
		}),
	})
}

func runsView() cli.View[*api.JobRun] {
	number := func(r *api.JobRun) string {
		if r.Outcome == api.JobRun_SKIPPED {
			return "-"
		}
		return fmt.Sprint(r.Iteration.GetIndex())
	}
	at := func(t func(*api.JobRun) *types.Timestamp) func(*api.JobRun) string {
		return func(r *api.JobRun) string { return display.Time(t(r)) }
	}
	return cli.View[*api.JobRun]{
		ID: number, Name: number,
		Columns: []cli.Column[*api.JobRun]{
			{Title: "RUN", Value: number},
			{Title: "DUE", Holds: holds.Time, Value: at((*api.JobRun).GetDueAt)},
			{Title: "STARTED", Holds: holds.Time, Value: at((*api.JobRun).GetStartedAt)},
			{Title: "ENDED", Holds: holds.Time, Value: at((*api.JobRun).GetEndedAt)},
			{Title: "OUTCOME", Holds: holds.Essential, Value: func(r *api.JobRun) string { return display.Word(r.Outcome) }},
			{Title: "MESSAGE", Holds: holds.Message, Value: (*api.JobRun).GetMessage},
		},
	}
}
