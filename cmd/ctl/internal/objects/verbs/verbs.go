// Package verbs assembles the commands that work the same for every kind of object. It implements inspect and rm, and takes the others
// from the packages listing and past.
package verbs

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/objects/listing"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

// All returns the commands that every kind of object has.
func All(env *command.Env, k *kinds.Kind) []*cobra.Command {
	verbs := []*cobra.Command{listing.NewLs(env, k), NewInspect(env, k), past.NewHistory(env, k), past.NewDiff(env, k)}
	if !k.ReadOnly {
		verbs = append(verbs, NewRm(env, k))
	}
	if !k.ReadOnly && !k.Passing {
		verbs = append(verbs, past.NewRestore(env, k, past.AfterRestore{}))
	}
	return verbs
}

// NewInspect returns the command that shows objects in full. It prints those that it finds, even if others are missing.
func NewInspect(env *command.Env, k *kinds.Kind) *cobra.Command {
	var at past.At
	cmd := &cobra.Command{
		Use:   "inspect [flags] NAME|ID…",
		Short: "Show all details of " + usage.PluralOf(k),
		Args:  usage.MinArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			then, err := at.ContextOf(ctx, c, k, args)
			if err != nil {
				return err
			}
			var found []kinds.Object
			var errs cli.Errors
			for _, arg := range args {
				o, err := command.ResolveOrSelf(then, c, k, arg, api.NodeRole_MANAGER)
				if errkind.Is(err, errkind.OutOfRange) && at.Given() && !k.Passing {
					o, err = past.SpecBefore(ctx, c, k, arg, err)
				}
				if err != nil {
					errs = append(errs, err)
					continue
				}
				found = append(found, o)
			}
			if len(found) > 0 {
				if err := command.PrintInspected(ctx, env, c, k, found); err != nil {
					return err
				}
			}
			if len(errs) > 0 {
				return errs
			}
			return nil
		}),
	}
	at.AddObjectFlag(env, cmd.Flags(), k)
	if command.DockerHas(k) {
		env.AddInspectFormat(cmd)
	}
	return env.WithLocal(cmd)
}

// NewRm returns the command that removes objects of a kind. It continues after an error, and prints the removed objects
// as they were named on the command line.
func NewRm(env *command.Env, k *kinds.Kind) *cobra.Command {
	purge := false
	cmd := NewRmBy(env, k, func(ctx context.Context, c *client.Client, id string) error {
		return Remove(ctx, c, &holdfast.Remove{Kind: k.Number, ID: id, Purge: purge})
	})
	if !k.Passing {
		cmd.Flags().BoolVar(&purge, "purge", false, "also delete all versions of the object immediately, so that it cannot be restored")
	}
	return cmd
}

// Remove removes one object.
func Remove(ctx context.Context, c *client.Client, r *holdfast.Remove) error {
	_, err := c.Objects().Txn(ctx, &holdfast.TxnRequest{Operations: []*holdfast.Operation{{Op: &holdfast.Operation_Remove{Remove: r}}}})
	if e, ok := errors.AsType[*errkind.Error](err); ok { // the user has not written the transaction
		e.Field = strings.TrimPrefix(strings.TrimPrefix(e.Field, "operations[0].remove"), ".")
	}
	return err
}

// NewRmBy is NewRm for a kind that needs its own API call to remove an object.
func NewRmBy(env *command.Env, k *kinds.Kind, remove func(ctx context.Context, c *client.Client, id string) error) *cobra.Command {
	return &cobra.Command{
		Use:     "rm [flags] NAME|ID…",
		Aliases: []string{"remove"},
		Short:   "Remove " + k.Noun + "s",
		Args:    usage.MinArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			return Each(args, func(arg string) error {
				o, err := resolveToRemove(ctx, c, k, arg)
				if err != nil {
					return err
				}
				if err := remove(ctx, c, o.GetID()); err != nil {
					return err
				}
				return PrintRemoved(env, arg, o.GetID(), "Removed "+command.Subject(k, o)+".")
			})
		}),
	}
}

func resolveToRemove(ctx context.Context, c *client.Client, k *kinds.Kind, arg string) (kinds.Object, error) {
	if k.Number != holdfast.Kind_KIND_NODE {
		return command.Resolve(ctx, c, k, arg)
	}
	found, err := c.ResolveToRemove(ctx, k.Number, arg)
	if err != nil {
		return nil, err
	}
	return command.Unwrap(k, found)
}

// removed is a removed object, as -o json prints it.
type removed struct {
	ID string `json:"id"`
}

// PrintRemoved prints a removed object, by default as it was named on the command line. It then confirms the removal with a sentence.
func PrintRemoved(e *command.Env, arg, id, sentence string) (err error) {
	switch p := e.Printer(); {
	case p.Format == cli.JSON:
		err = p.JSON(removed{ID: id})
	case p.Format == cli.ID:
		err = e.Printf("%s", id)
	case !e.OnlyConfirms():
		err = e.Printf("%s", cli.Clean(arg))
	}
	if err == nil {
		e.Donef("%s", sentence)
	}
	return err
}

// Each calls do for each name. It continues after an error, and returns all errors.
func Each(names []string, do func(name string) error) error {
	var errs cli.Errors
	for _, name := range names {
		if err := do(name); err != nil {
			errs = append(errs, err)
		}
	}
	if len(errs) > 0 {
		return errs
	}
	return nil
}
