package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/command/values"
	"holdfast/cmd/ctl/internal/engine"
	"holdfast/errkind"
	"holdfast/internal/cli"
)

// token is a join token, as -o json prints it.
type token struct {
	Role  string `json:"role"`
	Token string `json:"token"`
}

func newToken(env *command.Env) *cobra.Command {
	var rotate bool
	cmd := &cobra.Command{
		Use:     "token [flags] [manager|worker]",
		Short:   "Show or rotate the join tokens",
		Example: "  ctl cluster token manager\n  ctl cluster token --rotate worker",
		Args:    usage.MaxArgs(1),
	}
	cmd.Flags().BoolVar(&rotate, "rotate", false,
		"replace the join token and invalidate the old one; nodes that have already joined are not affected")
	cmd.RunE = env.Run(func(ctx context.Context, c *client.Client, args []string) error {
		return runToken(ctx, env, c, args, rotate)
	})
	return cmd
}

func runToken(ctx context.Context, env *command.Env, c *client.Client, args []string, rotate bool) error {
	if len(args) > 0 {
		if _, err := values.ParseChoice(args[0], "manager", "worker"); err != nil {
			return cli.Usagef("role %v", err)
		}
	}
	found, err := find(ctx, c)
	if err == nil && rotate {
		found, err = rotateTokens(ctx, c, args)
	}
	if err != nil {
		return err
	}
	if rotate && len(args) == 0 {
		env.Donef("Replaced both join tokens.")
	} else if rotate {
		env.Donef("Replaced the join token for %ss.", args[0])
	}

	if found.RootCA.JoinTokens.Size() == 0 && c.User() != "" {
		return errkind.New(errkind.NotAllowed, "the certificate of %s lacks the right to read the join tokens", c.User())
	}
	all := []token{
		{"manager", found.RootCA.JoinTokens.Manager},
		{"worker", found.RootCA.JoinTokens.Worker},
	}
	if len(args) > 0 {
		wanted := all[0]
		if args[0] == "worker" {
			wanted = all[1]
		}
		all = []token{wanted}
	}
	p := env.Printer()
	p.Whole = true // a part of a token is of no use
	err = cli.PrintList(p, cli.View[token]{
		ID:   func(t token) string { return t.Token },
		Name: func(t token) string { return t.Token },
		Columns: []cli.Column[token]{
			{Title: "ROLE", Value: func(t token) string { return t.Role }},
			{Title: "TOKEN", Value: func(t token) string { return t.Token }},
		},
	}, all)
	if err != nil || len(all) > 1 || !env.HumanOutput() {
		return err
	}
	return printJoin(ctx, env, c, all[0])
}

// rotateTokens replaces the token of a role, or both.
func rotateTokens(ctx context.Context, c *client.Client, roles []string) (*api.Cluster, error) {
	return update(ctx, c, nil, &api.KeyRotation{
		ManagerJoinToken: !slices.Contains(roles, "worker"), WorkerJoinToken: !slices.Contains(roles, "manager"),
	})
}

// printJoin prints the command that adds a manager or a worker.
func printJoin(ctx context.Context, env *command.Env, c *client.Client, t token) error {
	r, err := c.Cluster().Members(ctx, &holdfast.MembersRequest{})
	if err != nil {
		return err
	}
	var addrs []string
	var through string
	for _, m := range r.Members {
		addrs = append(addrs, m.Addr)
		if m.Leader {
			through = m.Addr
		}
	}
	if through == "" {
		return nil
	}
	// The port matters only on a manager's machine, but the command does not know where it is run.
	join := fmt.Sprintf("docker swarm join --token %s %s --listen-addr 0.0.0.0:%d", t.Token, through, engine.Port(addrs))
	const where = "run this on a machine with a Docker Engine:\n\n    "
	if t.Role == "worker" {
		return env.Printf("%s", strings.TrimSuffix("\nTo add a worker, "+where+join+"\n"+cli.LoopbackNote(through), "\n"))
	}
	return env.Printf("\n%s\nTo add only a manager engine, which accepts swarm commands but has no vote, %s%s",
		cli.HowToAddManager(through, t.Token), where, join)
}
