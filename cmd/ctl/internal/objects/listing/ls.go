package listing

import (
	"cmp"
	"context"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/command/values"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

// Ls describes a command that lists objects of a kind. All fields but Kind are optional.
type Ls struct {
	Kind *kinds.Kind
	// LocalFlag renames --local, for a command in which that word means something else.
	LocalFlag string
	// Flags adds flags to the command, and Narrow applies them to the selector.
	Flags  func(*pflag.FlagSet)
	Narrow func(context.Context, *client.Client, *holdfast.Selector) error
	// Print prints the list in place of the default table.
	Print func(context.Context, *command.Env, *client.Client, []kinds.Object) error
	// Computed returns the columns that Print adds to the default table. A watch that prints one row for each change appends them. Their
	// values depend on other objects, so they hold only for the given objects, and only for a moment. Even an error comes with the titles.
	Computed func(context.Context, *client.Client, []kinds.Object) ([]cli.Column[kinds.Object], error)
}

type lsOptions struct {
	filter   Filter
	selector Selector
	at       past.At
	sort     string
	reverse  bool
	count    bool
	watch    bool
}

// NewLs returns the command that lists objects of a kind.
func NewLs(env *command.Env, k *kinds.Kind) *cobra.Command { return Ls{Kind: k}.New(env) }

// New returns the command.
func (l Ls) New(env *command.Env) *cobra.Command {
	o := &lsOptions{}
	do := func(ctx context.Context, c *client.Client, _ []string) error { return l.run(ctx, env, c, o) }
	cmd := &cobra.Command{
		Use:     "ls [flags]",
		Aliases: []string{"list"},
		Short:   "List " + usage.PluralOf(l.Kind),
		Example: usage.LsExamples(l.Kind),
		Args:    usage.NoArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			isReversedTable := o.reverse && env.HumanOutput() && env.Printer().Width > 0
			if !cmd.Flags().Changed("sort") && (env.Template() != "" || isReversedTable) {
				o.sort = "name" // as docker does, and as a terminal shows it
			}
			if cmd.Flags().Changed("sort") || o.reverse {
				env.KeepOrder()
			}

			if o.watch {
				return env.RunLong(do)(cmd, args)
			}
			return env.Run(do)(cmd, args)
		},
	}
	fs := cmd.Flags()
	o.filter.AddFlag(fs, l.Kind)
	env.AddNoTrunc(fs)
	if command.DockerHas(l.Kind) {
		env.AddFormat(fs)
	}
	o.selector.AddFlag(fs)
	o.at.AddFlag(env, fs)
	fs.StringVar(&o.sort, "sort", "id", "sort by `id|name|created|changed`, in ascending order; a terminal sorts by name")
	fs.BoolVarP(&o.reverse, "reverse", "r", false, "reverse the order")
	fs.BoolVar(&o.count, "count", false, "only print the number of objects")
	fs.BoolVarP(&o.watch, "watch", "w", false,
		"keep the list up to date until interrupted or until an explicit --timeout expires; in a pipe, print one line for each change")
	if l.Flags != nil {
		l.Flags(fs)
	}
	return env.WithLocalAs(cmd, cmp.Or(l.LocalFlag, "local"))
}

func (l Ls) run(ctx context.Context, env *command.Env, c *client.Client, o *lsOptions) error {
	if err := o.check(env); err != nil {
		return err
	}
	sort, err := values.ParseChoice(o.sort, "id", "name", "created", "changed")
	if err != nil {
		return cli.Usagef("--sort: %v", err)
	}
	if ctx, err = o.at.Context(ctx, c); err != nil {
		return err
	}
	if err := o.filter.resolve(ctx, c); err != nil {
		return err
	}
	selected, _ := o.filter.selector()
	r := holdfast.ListRequest{Selector: selected, Sort: holdfast.Sort(sort), Descending: o.reverse}
	if r.Selector.Where, err = o.selector.Text(); err != nil {
		return err
	}
	if l.Narrow != nil {
		if err := l.Narrow(ctx, c, &r.Selector); err != nil {
			return err
		}
	}
	if o.watch {
		return redraw(ctx, env,
			func(ctx context.Context, env *command.Env) error { return l.list(ctx, env, c, o, new(r)) },
			func() error { return l.watch(ctx, env, c, o, r.Selector) })
	}
	err = l.list(ctx, env, c, o, &r)
	if o.at.Given() && !l.Kind.Passing && errkind.Is(err, errkind.OutOfRange) {
		r.Specs = true
		if err = l.list(ctx, env, c, o, &r); err == nil {
			env.Notef("this revision has been compacted, so the list shows only the specs that are still kept from that time")
		}
	}
	return err
}

// list prints the objects that a request selects.
func (l Ls) list(ctx context.Context, env *command.Env, c *client.Client, o *lsOptions, r *holdfast.ListRequest) error {
	if o.count && !o.filter.clientSide() {
		count := *r
		count.Kind, count.CountOnly = l.Kind.Number, true
		counted, err := c.Objects().List(ctx, &count)
		if err != nil {
			return err
		}
		return printCount(env, counted.Remaining)
	}
	var found []kinds.Object
	for one, err := range command.Find(ctx, c, l.Kind, r) {
		if err != nil {
			return err
		}
		if o.filter.passes(one) {
			found = append(found, one)
		}
	}
	switch {
	case o.count:
		return printCount(env, uint64(len(found)))
	case l.Print != nil && !r.Specs:
		if !env.Local() && !o.at.Given() {
			ctx = client.ReadAtLeast(ctx, c.Revision()) // what follows belongs to the list, and needs no leader
		}
		return l.Print(ctx, env, c, found)
	}
	return command.PrintList(ctx, env, c, l.Kind, found)
}

func (o *lsOptions) check(env *command.Env) error {
	switch {
	case env.Template() != "" && (o.watch || o.count):
		return cli.Usagef("--format cannot be used with --watch or --count; use -o go-template=TEMPLATE instead")
	case o.watch && o.at.Given():
		return cli.Usagef("--watch and --revision cannot be used together: a past revision does not change")
	case o.watch && (o.sort != "id" || o.reverse || o.count):
		return cli.Usagef("--watch cannot be used with --sort, --reverse or --count")
	}
	return nil
}

// count is the output of --count with -o json.
type count struct {
	Count uint64 `json:"count,string"`
}

func printCount(env *command.Env, n uint64) error {
	if p := env.Printer(); p.Format == cli.JSON {
		return p.JSON(count{n})
	}
	return env.Printf("%s", strconv.FormatUint(n, 10))
}
