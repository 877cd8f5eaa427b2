package service

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"strconv"

	"github.com/gogo/protobuf/types"
	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/containers/logsort"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

type logsOptions struct {
	follow, timestamps, raw, details bool
	noTrunc, noTaskIDs, noResolve    bool
	find                             LogFinder
	tail, since                      string
}

func newLogs(env *command.Env) *cobra.Command {
	return Logs(env, findLogs, &cobra.Command{
		Use:   "logs [flags] SERVICE|TASK",
		Short: "Show the logs of a service or task",
		Long: `Show the logs of a service or task. A slot, such as web.1, stands for all tasks that it has had so far.

Without --follow, the lines of all tasks are printed in the order of their times, once all have arrived. Beyond 16 MiB,
they wait in a temporary file. If that cannot be written, or reaches 1 GiB, they are sorted in parts, with a warning.

If a node is silent for two seconds, the command prints the lines of the other nodes, and names that node. Its lines
follow when they arrive. If its logs remain unavailable, the command fails.

With --follow, the output includes tasks that are added later, and the command continues if a manager fails.
On a terminal, control characters other than color codes are filtered out. Use --raw to print the logs unchanged.`,
		Example: `  ctl service logs --since 10m web
  ctl service logs -f -n 0 web`,
		Args: usage.ExactArgs(1),
	})
}

// LogFinder returns the selector for the argument of a command, and how many digits the numbers of the slots have.
type LogFinder func(ctx context.Context, c *client.Client, arg string) (_ *api.LogSelector, digits int, _ error)

// Logs completes a command that shows logs.
func Logs(env *command.Env, find LogFinder, cmd *cobra.Command) *cobra.Command {
	o := &logsOptions{find: find}
	cmd.RunE = env.RunLong(func(ctx context.Context, c *client.Client, args []string) error { return o.run(ctx, env, c, args[0]) })
	fs := cmd.Flags()
	fs.BoolVarP(&o.follow, "follow", "f", false, "follow the log output")
	fs.StringVarP(&o.tail, "tail", "n", "all", "show the last `N` lines of each task")
	fs.StringVar(&o.since, "since", "", "only show logs since this `TIME`, such as 10m (ago), 15:04 or 2006-01-02")
	fs.BoolVarP(&o.timestamps, "timestamps", "t", false, "show timestamps")
	fs.BoolVar(&o.details, "details", false, "show the labels and variables that the log driver adds to each line")
	fs.BoolVar(&o.raw, "raw", false, "print log lines unchanged, without task names")
	fs.BoolVar(&o.noTrunc, "no-trunc", false, "do not truncate task IDs")
	fs.BoolVar(&o.noTaskIDs, "no-task-ids", false, "do not show task IDs")
	fs.BoolVar(&o.noResolve, "no-resolve", false, "show the IDs of services and nodes instead of their names")
	return command.WithoutOutput(cmd, "")
}

func (o *logsOptions) run(ctx context.Context, env *command.Env, c *client.Client, arg string) error {
	options, err := o.request(env)
	if err != nil {
		return err
	}
	selector, digits, err := o.find(ctx, c, arg)
	if err != nil {
		return err
	}
	out := &logPrinter{o: o, names: &taskNames{o: o, c: c, digits: digits, cache: map[string]string{}}}
	out.out = logStream{to: env.Streams.Out, clean: !o.raw && cli.IsTerminal(env.Streams.Out)}
	out.err = logStream{to: env.Streams.Err, clean: !o.raw && cli.IsTerminal(env.Streams.Err)}

	logs := c.ReadLogs(ctx, &api.SubscribeLogsRequest{Selector: selector, Options: options})
	write := func(m *api.LogMessage) error { return out.print(ctx, m) }
	if o.follow {
		return o.read(ctx, env, logs, write, func() error { return nil })
	}

	sorter := logsort.New(write, func(err error) {
		env.Notef("warning: the lines are sorted only in parts: %v; to read less, use --since or --tail", err)
	})
	err = o.read(ctx, env, logs, func(m *api.LogMessage) error {
		// The name is cached now, because the line is printed even if the connection is lost or the timeout is reached.
		if !o.raw {
			if _, err := out.names.of(ctx, m.Context); err != nil {
				return err
			}
		}
		return sorter.Add(m)
	}, sorter.Flush)
	return cmp.Or(sorter.Flush(), err)
}

// read passes each line to take, and prints the notices. A notice means that the next line may be long in coming, so read first calls
// flush, which prints the lines that take has held back.
func (o *logsOptions) read(
	ctx context.Context, env *command.Env, logs iter.Seq2[*api.SubscribeLogsMessage, error],
	take func(*api.LogMessage) error, flush func() error,
) error {
	for m, err := range logs {
		if err != nil && o.follow && ctx.Err() != nil { // interrupted, or after --timeout
			return nil
		}
		if err != nil {
			return err
		}
		for _, text := range m.Notices {
			if err := flush(); err != nil {
				return err
			}
			env.Notef("%s", text)
		}
		for i := range m.Messages {
			if err := take(&m.Messages[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

func (o *logsOptions) request(env *command.Env) (*api.LogSubscriptionOptions, error) {
	r := &api.LogSubscriptionOptions{Follow: o.follow}
	if o.tail != "all" {
		n, err := strconv.ParseUint(o.tail, 10, 31)
		if err != nil {
			return nil, cli.Usagef("--tail %s: must be a number of lines, or all", o.tail)
		}
		r.Tail = -int64(n) - 1 //nolint:gosec // 31 bits
	}
	if o.since == "" {
		return r, nil
	}
	at, err := env.ParseTime(o.since)
	if err == nil {
		r.Since, err = types.TimestampProto(at)
	}
	if err != nil {
		return nil, cli.Usagef("--since: %v", err)
	}
	return r, nil
}

// findLogs returns the selector for a service, or else for a task, and how many digits the numbers of the slots have.
func findLogs(ctx context.Context, c *client.Client, arg string) (*api.LogSelector, int, error) {
	s, err := command.ResolveAs[*api.Service](ctx, c, kinds.Service(), arg)
	if err == nil {
		return &api.LogSelector{ServiceIDs: []string{s.ID}}, len(fmt.Sprint(s.Spec.GetReplicated().GetReplicas())), nil
	}
	if !errkind.Is(err, errkind.NotFound) {
		return nil, 0, err
	}

	// In a crash loop, the newest task of a slot has not printed anything yet.
	inSlot, err := command.TasksNamed(ctx, c, arg)
	if err != nil || len(inSlot) > 0 {
		selector := &api.LogSelector{}
		for _, t := range inSlot {
			selector.TaskIDs = append(selector.TaskIDs, t.ID)
		}
		return selector, 1, err
	}

	t, err := command.Resolve(ctx, c, kinds.Task(), arg)
	if errkind.Is(err, errkind.NotFound) {
		err = errkind.New(errkind.NotFound, "not found").On("service or task", arg)
	}
	if err != nil {
		return nil, 0, err
	}
	return &api.LogSelector{TaskIDs: []string{t.GetID()}}, 1, nil
}
