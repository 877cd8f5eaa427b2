package resource

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/objects/listing"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
)

// maxNamedDescendants is the number of descendants that rm names.
const maxNamedDescendants = 5

type rmOptions struct {
	env      *command.Env
	selector listing.Selector
	purge    bool
}

func newRm(env *command.Env) *cobra.Command {
	o := &rmOptions{env: env}
	cmd := &cobra.Command{
		Use:     "rm [flags] NAME|ID…",
		Aliases: []string{"remove"},
		Short:   "Remove resources",
		Long: `Remove resources by name, or all that match a selector. Each removal is a transaction of its own.

A resource with children or finalizers is not gone at once. The managers first delete its descendants, and then wait
until its finalizers are released. The command says so, and succeeds without waiting. With -o json, it adds
"deleting": true.`,
		Example: "  ctl resource rm widget/a widget/b\n  ctl resource rm -l .kind=widget,tier=test",
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case !cmd.Flags().Changed("selector"):
				return usage.MinArgs(1)(cmd, args)
			case len(args) > 0:
				return &cli.UsageError{Msg: "names and --selector cannot be used together", Hint: "add .kind=KIND to the selector"}
			}
			return nil
		},
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			if len(args) == 0 {
				return o.removeSelected(ctx, c)
			}
			return verbs.Each(args, func(arg string) error { return o.removeNamed(ctx, c, arg) })
		}),
	}
	o.selector.AddFlag(cmd.Flags())
	cmd.Flags().BoolVar(&o.purge, "purge", false, "also delete all versions of the object immediately, so that it cannot be restored")
	return cmd
}

func (o *rmOptions) removeNamed(ctx context.Context, c *client.Client, arg string) error {
	r, err := resolve(ctx, c, arg)
	if err != nil {
		return err
	}
	marked, revision, err := o.remove(ctx, c, r, arg, 0)
	if err != nil || marked == nil {
		return err
	}

	// The leader begins at once, so a later revision might show less than the resource has waited for.
	for _, line := range describeDescendants(client.ReadAt(ctx, revision), c, marked) {
		o.env.Notef("  %s", line)
	}
	o.env.Notef("To wait: ctl resource wait --for delete %s", display.ShellWord(nameOf(r)))
	o.env.Notef("To look: ctl resource ls --tree %s", display.ShellWord(nameOf(r)))
	return nil
}

func (o *rmOptions) removeSelected(ctx context.Context, c *client.Client) error {
	where, err := requiredSelector(&o.selector)
	if err != nil {
		return err
	}

	matches, remains := false, false
	err = eachSelected(ctx, o.env, c, selection{where: where, keysOnly: true}, func(ctx context.Context, r *api.Resource) error {
		marked, _, err := o.remove(ctx, c, r, nameOf(r), r.Meta.Version.Index)
		matches, remains = true, remains || marked != nil
		return err
	})

	switch {
	case remains:
		o.env.Notef("To look: ctl resource ls --tree -l .deleting=true")
	case !matches && err == nil:
		o.env.Donef("No resource matches.")
	}
	return err
}

// deleting is a resource that is not gone yet, as -o json prints it.
type deleting struct {
	ID       string `json:"id"`
	Deleting bool   `json:"deleting"`
}

// remove deletes a resource that the user has called arg, and prints the outcome. A version of 0 stands for any.
// It returns the resource if that still exists, and the revision of the transaction.
func (o *rmOptions) remove(
	ctx context.Context, c *client.Client, r *api.Resource, arg string, version uint64,
) (marked *api.Resource, revision uint64, _ error) {
	remove := &holdfast.Remove{Kind: holdfast.Kind_KIND_RESOURCE, ID: r.ID, Version: version, Purge: o.purge}

	// The finalizers come only together with the value, which is too much to download for each match of a selector.
	isSelected := version != 0
	reply, err := commitOne(ctx, c, r, &holdfast.Operation{Op: &holdfast.Operation_Remove{Remove: remove}}, isSelected)
	if err != nil {
		return nil, 0, err
	}

	marked = reply.Objects[0].GetResource()
	if !kinds.IsDeleting(marked) {
		return nil, reply.Revision, verbs.PrintRemoved(o.env, arg, r.ID, "Removed "+command.Subject(kinds.Resource(), r)+".")
	}

	switch p := o.env.Printer(); {
	case p.Format == cli.JSON:
		err = p.JSON(deleting{ID: r.ID, Deleting: true})
	case p.Format == cli.ID:
		err = o.env.Printf("%s", r.ID)
	case !o.env.OnlyConfirms():
		err = o.env.Printf("%s", cli.Clean(arg))
	}

	// This is more than a confirmation, so -q does not leave it out.
	o.env.Notef("Resource %s is being deleted%s.", nameOf(r), command.AndWaitsFor(marked))
	return marked, reply.Revision, err
}

// describeDescendants returns a line for each of the first descendants of a resource, the nearest first.
func describeDescendants(ctx context.Context, c *client.Client, root *api.Resource) (lines []string) {
	hasMore := false
	for queue := []*api.Resource{root}; len(queue) > 0 && !hasMore; queue = queue[1:] {
		page, err := c.Objects().List(ctx, &holdfast.ListRequest{
			Kind: holdfast.Kind_KIND_RESOURCE, Sort: holdfast.Sort_SORT_NAME, Limit: maxNamedDescendants,
			Selector: holdfast.Selector{Where: "." + kinds.FieldOwner + "=" + strconv.Quote(kinds.OwnerKey(queue[0]))},
		})
		if err != nil { // the deletion has succeeded, and the user may lack the right to list other kinds
			return lines
		}

		room := maxNamedDescendants - len(lines)
		hasMore = page.Remaining > 0 || len(page.Objects) > room
		for _, o := range page.Objects[:min(room, len(page.Objects))] {
			r := o.GetResource()
			line := nameOf(r)
			if finalizers := command.NamedFinalizers(r); finalizers != "" {
				line = fmt.Sprintf("%s, with %s", line, finalizers)
			}
			lines, queue = append(lines, line), append(queue, r)
		}
	}

	if hasMore {
		lines = append(lines, "and more")
	}
	return lines
}
