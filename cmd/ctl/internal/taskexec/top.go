package taskexec

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/moby/moby/api/types/container"
	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/internal/cli"
	"holdfast/internal/cli/holds"
)

// maxAnswer bounds the JSON that an engine sends about one container.
const maxAnswer = 16 << 20

// answer is what an engine has said about a task's container.
type answer[T any] struct {
	Task   string `json:"task"`
	TaskID string `json:"taskId"`
	Node   string `json:"node"`
	Result T      `json:"result"`
}

// ask decodes the output of an operation for all tasks of an argument. It returns the answers that have arrived, even with an error.
func ask[T any](ctx context.Context, n noun, c *client.Client, arg string, begin holdfast.ContainerBegin) ([]*answer[T], error) {
	targets, err := n.find(ctx, c, arg)
	if err != nil {
		return nil, err
	}
	answers := make([]*answer[T], len(targets))
	err = each(ctx, targets, defaultParallel, func(i int, t target) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		stream, err := n.open(ctx, c, t, new(begin))
		if err != nil {
			return err
		}
		out := stream.Output()
		defer out.Close()
		data, err := io.ReadAll(io.LimitReader(out, maxAnswer))
		if err != nil {
			return err
		}
		a := &answer[T]{Task: t.name, TaskID: t.id, Node: t.node}
		if err := json.Unmarshal(data, &a.Result); err != nil {
			return fmt.Errorf("the engine's answer is not valid: %w", err)
		}
		answers[i] = a
		return nil
	})
	return slices.DeleteFunc(answers, func(a *answer[T]) bool { return a == nil }), err
}

// viewOf returns a view of answers that begins with the task and the node.
func viewOf[T any](columns ...cli.Column[*answer[T]]) cli.View[*answer[T]] {
	name := func(a *answer[T]) string { return a.Task }
	return cli.View[*answer[T]]{ID: func(a *answer[T]) string { return a.TaskID }, Name: name, Columns: append([]cli.Column[*answer[T]]{
		{Title: "TASK", Holds: holds.Name, Value: name},
		{Title: "NODE", Holds: holds.Name, Value: func(a *answer[T]) string { return a.Node }},
	}, columns...)}
}

func (n noun) newTop() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "top [flags] " + n.placeholder + " [PS-OPTION…]",
		Short:   "List the processes in the containers of running tasks",
		Example: fmt.Sprintf("  ctl %s top %s\n  ctl %[1]s top %[2]s -o pid,rss,args", n.name, n.example),
		Args:    usage.MinArgs(1),
		RunE:    n.env.RunLong(n.runTop),
	}
	cmd.Flags().SetInterspersed(false) // the options are for ps
	return cmd
}

func (n noun) runTop(ctx context.Context, c *client.Client, args []string) error {
	options := slices.DeleteFunc(slices.Clone(args[1:]), func(arg string) bool { return arg == "--" })
	top := &holdfast.ContainerBegin_Top{Top: &holdfast.ContainerTop{PsArgs: strings.Join(options, " ")}}
	answers, err := ask[container.TopResponse](ctx, n, c, args[0], holdfast.ContainerBegin{Operation: top})
	if len(answers) == 0 {
		return err
	}
	p := n.env.Printer()
	if !n.env.HumanOutput() {
		return cmp.Or(cli.PrintList(p, viewOf[container.TopResponse](), answers), err)
	}
	headings := []cli.Heading{{Title: "TASK", Holds: holds.Name}, {Title: "NODE", Holds: holds.Name}}
	for _, title := range answers[0].Result.Titles {
		headings = append(headings, cli.Heading{Title: title})
	}
	var rows [][]string
	for _, a := range answers {
		for _, process := range a.Result.Processes {
			row := make([]string, len(headings)) // the nodes may have different versions of ps
			copy(row, append([]string{a.Task, a.Node}, process...))
			rows = append(rows, row)
		}
	}
	return cmp.Or(p.Table(headings, rows...), err)
}
