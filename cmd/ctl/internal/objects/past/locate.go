package past

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/errkind"
	"holdfast/internal/model/id"
	"holdfast/internal/model/kinds"
)

// historyArgs returns the arguments of a command on the past of an object. The object need not be named if there is
// only one of its kind.
func historyArgs(k *kinds.Kind) (use string, args cobra.PositionalArgs) {
	if k.Single {
		return "[flags] [NAME|ID]", usage.MaxArgs(1)
	}
	return "[flags] NAME|ID", usage.ExactArgs(1)
}

// locate calls ask with the ID or the name of an object that may have been removed. It tries arg as a full ID, then as
// a name, then as the prefix of the ID of an existing object. ask must return errkind.NotFound if it finds nothing.
func locate(
	ctx context.Context, c *client.Client, k *kinds.Kind, args []string, ask func(id, name string) error,
) error {
	if len(args) == 0 {
		for o, err := range command.Find(ctx, c, k, &holdfast.ListRequest{}) {
			if err != nil {
				return err
			}
			return ask(o.GetID(), "")
		}
		missing := errkind.New(errkind.NotFound, "not found").On(k.Noun, "")
		if k.Number == holdfast.Kind_KIND_SWARM {
			return missing.WithHint("this cluster does not follow a Docker swarm; to see the cluster itself: ctl cluster status")
		}
		return missing
	}
	arg := args[0]
	if arg == "" {
		return errkind.Field(k.Noun, "is empty")
	}
	if id.Valid(arg) {
		if err := ask(arg, ""); !errkind.Is(err, errkind.NotFound) {
			return err
		}
	}
	// Several nodes may have the same name, and a task may be named by its slot.
	if k.Number == holdfast.Kind_KIND_NODE || k.Number == holdfast.Kind_KIND_TASK {
		if o, err := command.Resolve(ctx, c, k, arg); !errkind.Is(err, errkind.NotFound) {
			if err != nil {
				return err
			}
			return ask(o.GetID(), "")
		}
	}
	err := ask("", arg)
	if !errkind.Is(err, errkind.NotFound) || !id.ValidPrefix(arg) || id.Valid(arg) {
		return err
	}
	o, resolveErr := command.Resolve(ctx, c, k, arg)
	switch {
	case errkind.Is(resolveErr, errkind.NotFound):
		return err // it says how far back the history was searched
	case resolveErr != nil:
		return resolveErr
	}
	return ask(o.GetID(), "")
}
