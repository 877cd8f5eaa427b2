package resource

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/cmd/lock"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/objects/listing"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

type lsOptions struct {
	kind, prefix string
	tree         bool
	isNarrowed   bool // the user has selected some of the resources
}

func newLs(env *command.Env) *cobra.Command {
	o := &lsOptions{}
	cmd := listing.Ls{Kind: kinds.Resource(), Narrow: o.narrow, Print: o.print}.New(env)
	cmd.Use, cmd.Args = "ls [flags] [KIND[/PREFIX]]", usage.MaxArgs(1)
	cmd.Long = `List all resources, those of a kind, or those of a kind whose names begin with a prefix.

A terminal shows the first fields of each value, and only counts the locks. EXPIRES assumes that nobody renews the
resource. With -o wide, and in a pipe, the table has all resources with their whole values.

The selector .owner=KIND/NAME finds the children of a resource, and .deleting=true finds all that are being deleted.`
	cmd.Example = `  ctl resource ls widget
  ctl resource ls flag/checkout/ --sort changed --reverse
  ctl resource ls --tree tenant/acme
  ctl resource ls -l .deleting=true`
	cmd.Flags().BoolVar(&o.tree, "tree", false, "add the descendants of the resources, and show each resource below its owner")

	list := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := o.parse(cmd, args); err != nil {
			return err
		}
		return list(cmd, args)
	}
	return cmd
}

func (o *lsOptions) parse(cmd *cobra.Command, args []string) error {
	given := cmd.Flags().Changed
	o.isNarrowed = len(args) > 0 || given("selector") || given("filter")
	if o.tree && slices.ContainsFunc([]string{"count", "watch", "sort", "reverse"}, given) {
		return cli.Usagef("--tree cannot be used with --count, --watch, --sort or --reverse")
	}

	if len(args) == 0 {
		return nil
	}
	o.kind, o.prefix, _ = strings.Cut(args[0], "/")
	if o.kind == "" {
		return cli.Usagef("%q does not begin with a kind", args[0])
	}
	return nil
}

func (o *lsOptions) narrow(ctx context.Context, c *client.Client, s *holdfast.Selector) error {
	if o.kind == "" {
		return nil
	}

	s.Where = kinds.OfResourceKind(o.kind, s.Where)
	if o.prefix != "" {
		if len(s.NamePrefixes) > 0 {
			return cli.Usagef("KIND/PREFIX and --filter name=PREFIX cannot be used together")
		}
		s.NamePrefixes = []string{o.prefix}
	}
	return command.CheckResourceKind(ctx, c, o.kind)
}

func (o *lsOptions) print(ctx context.Context, env *command.Env, c *client.Client, found []kinds.Object) error {
	p := env.Printer()
	isForPeople := env.HumanOutput() && p.Fits()
	if !isForPeople && !o.tree {
		return command.PrintList(ctx, env, c, kinds.Resource(), found)
	}

	var shown []*api.Resource
	hiddenLocks := map[string]bool{}
	for _, one := range found {
		r := one.(*api.Resource) //nolint:errcheck // the list has checked the kind
		if name, isLock := lock.NameOf(r); isLock && isForPeople && !o.isNarrowed {
			hiddenLocks[name] = true
		} else {
			shown = append(shown, r)
		}
	}

	var err error
	if o.tree {
		err = o.printTree(ctx, env, c, shown)
	} else {
		err = printTable(p, flatRows(shown, p.Unsorted))
	}

	switch {
	case err != nil:
		return err
	case len(hiddenLocks) == 1:
		env.Notef("1 lock is not shown: ctl lock --list")
	case len(hiddenLocks) > 1:
		env.Notef("%d locks are not shown: ctl lock --list", len(hiddenLocks))
	}
	return nil
}
