package stack

import (
	"cmp"
	"context"
	"slices"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/cmd/service"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/objects/listing"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
)

func newServices(env *command.Env) *cobra.Command {
	filter := &listing.Filter{}
	cmd := env.WithLocal(&cobra.Command{
		Use:   "services [flags] NAME",
		Short: "List the services of a stack",
		Args:  usage.ExactArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			return runServices(ctx, env, c, filter, args[0])
		}),
	})
	filter.AddFlag(cmd.Flags(), kinds.Service())
	env.AddFormat(cmd.Flags())
	env.AddNoTrunc(cmd.Flags())
	return cmd
}

func runServices(ctx context.Context, env *command.Env, c *client.Client, filter *listing.Filter, name string) error {
	found, err := servicesOf(ctx, c, name)
	if err != nil {
		return err
	}
	if found, err = filter.Apply(ctx, c, found); err != nil {
		return err
	}
	if env.Template() != "" {
		slices.SortFunc(found, func(a, b kinds.Object) int { return cmp.Compare(a.Annotated().Name, b.Annotated().Name) })
	}
	return service.Print(ctx, env, c, found)
}

// servicesOf returns the services of a stack. It returns an error if the stack does not exist, but not if it has no
// services.
func servicesOf(ctx context.Context, c *client.Client, name string) ([]kinds.Object, error) {
	if name == "" { // a selector takes an empty value for any value
		return nil, errkind.Field("stack", "is empty")
	}
	found, err := client.Collect(command.Find(ctx, c, kinds.Service(), &holdfast.ListRequest{
		Selector: holdfast.Selector{Labels: map[string]string{namespace: name}},
	}))
	if err == nil && len(found) == 0 {
		err = exists(ctx, c, name)
	}
	return found, err
}

func exists(ctx context.Context, c *client.Client, name string) error {
	r, err := c.Stacks().List(ctx, &holdfast.ListStacksRequest{})
	if err != nil {
		return err
	}
	for _, s := range r.Stacks {
		if s.Name == name {
			return nil
		}
	}
	return errkind.New(errkind.NotFound, "not found").On("stack", name)
}
