package service

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/glance"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/progress"
)

func newDescribe(env *command.Env) *cobra.Command {
	return command.WithoutOutput(env.WithLocal(&cobra.Command{
		Use:   "describe [flags] NAME|ID…",
		Short: "Show the state, settings, tasks and last changes of services",
		Long: `Show the state of services, their settings, their tasks and their last changes. The output is meant for people, and
may change. Scripts should use "ctl service inspect".`,
		Example: "  ctl service describe web",
		Args:    usage.MinArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			return glance.EachDescribed(env, args, func(env *command.Env, name string) error { return describe(ctx, env, c, name) })
		}),
	}), "ctl service inspect")
}

func describe(ctx context.Context, env *command.Env, c *client.Client, name string) error {
	s, err := command.ResolveAs[*api.Service](ctx, c, kinds.Service(), name)
	if err != nil {
		return err
	}
	nodes, err := rollout.NodesByID(ctx, c)
	if err != nil {
		return err
	}
	why, err := Explain(ctx, c, s, nodes)
	if err != nil {
		return err
	}
	settings, err := glance.SettingsOf(ctx, c, s)
	if err != nil {
		return err
	}

	p := env.Printer()
	if err := why.Print(p, "  "); err != nil {
		return err
	}
	if err := env.Printf(""); err != nil {
		return err
	}
	if err := p.Fields(fieldsOf(p, s, settings)); err != nil {
		return err
	}

	if err := glance.PrintTasks(env, why.tasks, nodes, "ctl service ps "+display.ShellWord(why.Name)); err != nil {
		return err
	}
	return glance.PrintChanges(ctx, env, c, kinds.Service(), s.ID)
}

func fieldsOf(p cli.Printer, s *api.Service, settings []glance.Setting) []cli.Field {
	mode := kinds.ServiceMode(&s.Spec)
	if s.Spec.GetReplicated() != nil || s.Spec.GetReplicatedJob() != nil {
		mode += ", " + display.Count(progress.WantedSlots(s), "task")
	}
	if s.Spec.Sticky {
		mode += ", sticky"
	}

	fields := []cli.Field{
		cli.Line("ID", p.ID(s.ID)),
		cli.Line("Stack", s.Spec.Annotations.Labels[kinds.StackLabel]),
		cli.Line("Version", fmt.Sprintf("v%d", s.Meta.Generation)),
		cli.Line("Mode", mode),
		cli.Line("Image", s.Spec.Task.GetContainer().GetImage()),
	}
	if localdata.HasHomes(&s.Spec) {
		fields = append(fields, cli.Line("Failover", "none: each task waits for the node that has "+localdata.Volumes(&s.Spec)))
	}
	for _, setting := range settings {
		field := cli.Field{Label: setting.Name}
		for _, v := range setting.Values {
			field.Lines = append(field.Lines, v.String())
		}
		fields = append(fields, field)
	}
	return append(fields, cli.Field{Label: "Labels", Lines: glance.Labels(s.Spec.Annotations.Labels)})
}
