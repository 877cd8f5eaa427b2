package stack

import (
	"context"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v4"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/internal/cli"
)

// unnamed is the stack name that is used if none is given.
const unnamed = "stack"

func newConfig(env *command.Env) *cobra.Command {
	o := &files{}
	cmd := &cobra.Command{
		Use:   "config -c FILE [flags] [NAME]",
		Short: "Check Compose files and print the merged result",
		Long: `Check Compose files and print them as they would be deployed. The files are merged, variables are substituted, and
keys that Holdfast ignores are left out. The command works without a manager.

NAME is the stack name, which prefixes the names of the stack's objects. With -q, nothing is printed.`,
		Example: "  ctl stack config -c app.yml -c prod.yml\n  ctl stack config -c app.yml --strict -q",
		Args:    usage.MaxArgs(1),
	}
	o.addFlags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return env.RunOffline(func(args []string) error { return runConfig(cmd.Context(), env, o, args) })(cmd, args)
	}
	return cmd
}

func runConfig(ctx context.Context, env *command.Env, o *files, args []string) error {
	name := unnamed
	if len(args) > 0 {
		name = args[0]
	}
	r, err := o.load(ctx, env, name)
	if err != nil {
		return err
	}
	p := env.Printer()
	switch p.Format {
	case cli.ID:
		return nil
	case cli.Name:
		for i := range r.Services {
			if err := env.Printf("%s", r.Services[i].Annotations.Name); err != nil {
				return err
			}
		}
		return nil
	case cli.JSON:
		var document map[string]any
		if err := yaml.Unmarshal([]byte(r.Compose), &document); err != nil {
			return err
		}
		return p.JSON(document)
	}
	_, err = p.Out.Write([]byte(r.Compose))
	return err
}
