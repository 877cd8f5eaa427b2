package resource

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/objects/listing"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

func newRelease(env *command.Env) *cobra.Command {
	var selector listing.Selector
	cmd := &cobra.Command{
		Use:   "release [flags] [KIND/NAME] FINALIZER",
		Short: "Remove a finalizer, so that a deletion can end without its cleanup",
		Long: `Remove a finalizer from a resource, or from all resources that match a selector and have it.

A finalizer stands for a cleanup that a controller has yet to do. Release it only if that controller will not return,
and do the cleanup yourself. The history records who has released it.

Only the managers release the finalizer "children", when the last child is gone.`,
		Example: `  ctl resource release -m 'dropped by hand' database/shop cloud
  ctl resource release -l .kind=database,.deleting=true cloud`,
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case cmd.Flags().Changed("selector") && len(args) != 1:
				return cli.Usagef("with --selector, the only argument is the finalizer")
			case !cmd.Flags().Changed("selector") && len(args) == 1:
				return cli.Usagef("name a resource and a finalizer, or use --selector")
			}
			return usage.Args(1, 2)(cmd, args)
		},
	}
	selector.AddFlag(cmd.Flags())

	cmd.RunE = env.Run(func(ctx context.Context, c *client.Client, args []string) error {
		finalizer := args[len(args)-1]
		if finalizer == kinds.ChildrenFinalizer {
			return errkind.New(errkind.Refused, "only the managers release the finalizer %q, when the last child is gone", finalizer).
				WithHint("to see what the children wait for: ctl resource ls --tree -l .deleting=true")
		}

		if len(args) == 1 {
			return releaseSelected(ctx, env, c, &selector, finalizer)
		}
		return releaseNamed(ctx, env, c, args[0], finalizer)
	})
	return cmd
}

func releaseNamed(ctx context.Context, env *command.Env, c *client.Client, arg, finalizer string) error {
	_, err := command.Edit(ctx, c, kinds.Resource(), arg, func(r *api.Resource) (*api.Resource, error) {
		if slices.Contains(r.Finalizers, finalizer) {
			return r, release(ctx, env, c, r, finalizer)
		}

		e := errkind.New(errkind.NotFound, "has no finalizer %q", finalizer).On(kinds.Resource().Noun, nameOf(r))
		if others := command.NamedFinalizers(r); others != "" {
			e.Hint = "it has " + others
		}
		return nil, e
	})
	return err
}

func releaseSelected(ctx context.Context, env *command.Env, c *client.Client, selector *listing.Selector, finalizer string) error {
	where, err := requiredSelector(selector)
	if err != nil {
		return err
	}

	found := false
	err = eachSelected(ctx, env, c, selection{where: where}, func(ctx context.Context, r *api.Resource) error {
		if !slices.Contains(r.Finalizers, finalizer) {
			return nil
		}
		found = true
		return release(ctx, env, c, r, finalizer)
	})
	if err == nil && !found {
		env.Donef("No resource that matches has the finalizer %s.", finalizer)
	}
	return err
}

// release removes a finalizer from a resource that has not changed since it was read, and confirms that.
func release(ctx context.Context, env *command.Env, c *client.Client, r *api.Resource, finalizer string) error {
	r = r.Copy()
	r.Finalizers = slices.DeleteFunc(r.Finalizers, func(name string) bool { return name == finalizer })
	r, err := update(ctx, c, r)
	if err != nil {
		return err
	}

	rest := ""
	if waitsFor := command.WaitsFor(r); waitsFor != "" {
		rest = ", which still waits for " + waitsFor
	}
	return command.PrintDone(env, kinds.Resource(), r, "Released the finalizer %[2]s of %[1]s%[3]s.", finalizer, rest)
}
