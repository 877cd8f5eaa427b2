package service

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/containers/diagnosis"
	"holdfast/cmd/ctl/internal/deploy/glance"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/servicestate"
)

func newWhy(env *command.Env) *cobra.Command {
	var asksEngine bool
	run := func(ctx context.Context, c *client.Client, args []string) error {
		return runWhy(ctx, env, c, args[0], asksEngine)
	}

	cmd := env.WithLocal(&cobra.Command{
		Use:   "why [flags] NAME|ID",
		Short: "Explain why a service is not running as specified",
		Long: `Explain why a service is not running as specified. The first line shows the state of the service. Each reason is
then listed once, with the tasks that it concerns.

A task counts as running if its engine has reported that, and its node is not down. Tasks that are still stopping are
included, so a service may have more running tasks than replicas during an update.

If a task has failed, the end of its log follows. Only its engine knows whether it ran out of memory, and what its
health check printed. --ask-engine asks about up to 3 tasks, through the relay of "ctl service exec", and with that
command's limits. It gives up after 90 seconds, or earlier if you set --timeout.`,
		Example: "  ctl service why web\n  ctl service why --ask-engine web",
		Args:    usage.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if asksEngine { // a relay may wait for a registry for as long as the default of --timeout
				return env.RunLong(run)(cmd, args)
			}
			return env.Run(run)(cmd, args)
		},
	})
	cmd.Flags().BoolVar(&asksEngine, "ask-engine", false, "ask the engines why tasks were killed or are unhealthy (admins only)")
	return cmd
}

func runWhy(ctx context.Context, env *command.Env, c *client.Client, name string, asksEngine bool) error {
	if asksEngine {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, diagnosis.Patience)
		defer cancel()
	}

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

	p := env.Printer()
	if p.Format == cli.JSON {
		return printWhyAsJSON(ctx, env, c, why, asksEngine)
	}

	indent := ""
	if p.Width > 0 {
		indent = "  "
	}
	if err := why.Print(p, indent); err != nil {
		return err
	}
	if asksEngine {
		return askEngines(ctx, env, c, s, why.tasks, nodes)
	}
	why.AddClues(ctx, c)
	return glance.PrintLines(p, indent, why.Clues)
}

// printWhyAsJSON prints one document, so it waits for the engines.
func printWhyAsJSON(ctx context.Context, env *command.Env, c *client.Client, why *Explanation, asksEngine bool) error {
	if !asksEngine {
		why.AddClues(ctx, c)
		return env.Printer().JSON(why)
	}

	var answers strings.Builder
	err := askEngines(ctx, env.ForPeople(&answers), c, why.summary.Service, why.tasks, why.nodes)
	for line := range strings.Lines(answers.String()) {
		if text := strings.TrimSpace(line); text != "" {
			why.Clues = append(why.Clues, text)
		}
	}
	return cmp.Or(env.Printer().JSON(why), err)
}

// Explanation is what "why" says about a service. -o json prints its exported fields.
type Explanation struct {
	ID      string   `json:"id"`
	Name    string   `json:"name"`
	State   string   `json:"state"`
	Running uint64   `json:"runningTasks"`
	Desired uint64   `json:"desiredTasks"`
	Reasons []string `json:"reasons"`
	Clues   []string `json:"clues"` // from the containers and their engines

	summary *glance.Service
	tasks   []*api.Task
	nodes   map[string]*api.Node
}

// Explain returns the explanation of a service, without clues. nodes has all nodes, by ID.
func Explain(ctx context.Context, c *client.Client, s *api.Service, nodes map[string]*api.Node) (*Explanation, error) {
	o, tasks, err := glance.OfService(ctx, c, s, nodes)
	if err != nil {
		return nil, err
	}
	return &Explanation{
		ID: s.ID, Name: o.Name(), State: string(o.State), Running: o.Running, Desired: o.Desired,
		Reasons: append([]string{}, o.Why...), Clues: []string{}, summary: o, tasks: tasks, nodes: nodes,
	}, nil
}

// AddClues adds the end of a failed task's log, and the command that asks the engine if that may help.
func (e *Explanation) AddClues(ctx context.Context, c *client.Client) {
	e.Clues = append(e.Clues, Clues(ctx, c, e.summary.Service, e.tasks, e.nodes)...)
}

// Print prints the state of the service, and below it the reasons for that, each after an indent.
func (e *Explanation) Print(p cli.Printer, indent string) error {
	// Scripts get the state of the moment, which the metrics have too.
	state := string(servicestate.Of(e.summary.Service, e.tasks, e.nodes, time.Now()))
	if p.Width > 0 {
		state = e.summary.Stage(p.Now)
	}

	if err := p.Paragraph("", e.Name+": "+state); err != nil {
		return err
	}
	return glance.PrintLines(p, indent, e.Reasons)
}
