package service

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/cli"
	"holdfast/internal/kinds"
	"holdfast/internal/progress"
)

func newWhy(env *command.Env) *cobra.Command {
	return env.WithLocal(&cobra.Command{
		Use:     "why [flags] NAME|ID",
		Short:   "Show why a service does not run as it should",
		Example: "  ctl service why web",
		Args:    command.ExactArgs(1),
		RunE:    env.Run(func(ctx context.Context, c *client.Client, args []string) error { return runWhy(ctx, env, c, args[0]) }),
	})
}

func runWhy(ctx context.Context, env *command.Env, c *client.Client, name string) error {
	s, tasks, err := tasksOf(ctx, c, name)
	if err != nil {
		return err
	}
	nodes := map[string]*api.Node{}
	for o, err := range command.Find(ctx, c, kinds.Node(), &holdfast.ListRequest{}) {
		if err != nil {
			return err
		}
		nodes[o.GetID()] = o.(*api.Node) //nolint:errcheck // Find has checked the kind
	}
	lines := progress.Explain(s, tasks, nodes)
	if progress.LacksSlots(s, tasks) { // the note of "service ls" says if that is because of the task limit
		statuses, err := statusesOf(ctx, c, []kinds.Object{s})
		if err != nil {
			return err
		}
		if note := statuses[s.ID].GetNote(); note != "" && !slices.Contains(lines, note) {
			lines = append(lines, note)
		}
	}
	collisions, err := collisionsOf(ctx, c, s)
	if err != nil {
		return err
	}
	for _, line := range append(lines, collisions...) {
		if err := env.Printf("%s", cli.Clean(line)); err != nil {
			return err
		}
	}
	return nil
}

func collisionsOf(ctx context.Context, c *client.Client, s *api.Service) ([]string, error) {
	if len(kinds.NetworksOf(&s.Spec)) == 0 {
		return nil, nil
	}
	var networks []*api.Network
	for o, err := range command.Find(ctx, c, kinds.Network(), &holdfast.ListRequest{}) {
		if err != nil {
			return nil, err
		}
		networks = append(networks, o.(*api.Network)) //nolint:errcheck // Find has checked the kind
	}
	return progress.Collisions(s, networks), nil
}
