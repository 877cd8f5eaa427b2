package service

import (
	"context"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/glance"
)

// PrintWhy prints the state of a service, and below it the reasons for that, each after an indent. It reads the tasks itself.
//
// Deprecated: Use Explain.
func PrintWhy(
	ctx context.Context, env *command.Env, c *client.Client, s *api.Service, _ []*api.Task, nodes map[string]*api.Node, indent string,
) error {
	why, err := Explain(ctx, c, s, nodes)
	if err != nil {
		return err
	}
	return why.Print(env.Printer(), indent)
}

// PrintLines prints the lines of an explanation.
//
// Deprecated: Use Explain.
func PrintLines(env *command.Env, indent string, lines []string) error {
	return glance.PrintLines(env.Printer(), indent, lines)
}
