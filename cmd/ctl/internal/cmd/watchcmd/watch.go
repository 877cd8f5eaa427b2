// Package watchcmd holds the command that prints changes as they happen: ctl watch.
package watchcmd

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/objects/listing"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

type options struct {
	from, after       past.Point
	until             string
	initial, previous bool
	problems          bool
	selector          listing.Selector
}

// New returns the command "watch".
func New(env *command.Env) *cobra.Command {
	o := &options{}
	cmd := &cobra.Command{
		Use:   "watch [flags] [KIND…]",
		Short: "Print changes as they happen",
		Long: `Print changes as they happen, for all objects or only for the given kinds:
` + strings.Join(command.Nouns(), ", ") + `.
A kind of resource, such as widget, stands for the resources of that kind.

A terminal gets one sentence for each change that matters to people. With -o wide, and in a pipe, each change has a row
with its revision. -o wide adds the time, and the reason of a problem. Of the changes that are past, a terminal shows
repeats in one line. If --from is a time whose changes are no longer kept, the watch starts with the oldest that is.

--problems keeps only tasks that have failed or find no node, failed runs, updates and releases, and lost nodes.

The watch runs until it is interrupted, reaches --until, or an explicit --timeout expires, and then exits with 0.
If the connected manager fails, the watch continues on another manager without missing a change.
With -o json, it prints one change per line.`,
		Example: `  ctl watch services tasks
  ctl watch widget
  ctl watch --from 12h --until now --problems
  ctl watch --from 120 -l tier=front -o json`,
	}
	fs := cmd.Flags()
	past.AddPoint(env, fs, &o.from, "from", "start with the changes of this `REVISION`")
	past.AddPoint(env, fs, &o.after, "after", "start after this `REVISION`")
	fs.StringVar(&o.until, "until", "", "end after this past `REVISION`, or with \"now\" after the last change")
	fs.BoolVar(&o.problems, "problems", false, "print only what has gone wrong")
	fs.BoolVar(&o.initial, "initial", false, "print the existing objects before the changes")
	fs.BoolVar(&o.previous, "previous", false, "with -o json, also print each object as it was before the change")
	o.selector.AddFlag(fs)
	cmd.RunE = env.RunLong(func(ctx context.Context, c *client.Client, args []string) error {
		return run(ctx, env, c, o, args)
	})
	return env.WithLocal(cmd)
}

func run(ctx context.Context, env *command.Env, c *client.Client, o *options, args []string) error {
	opts, err := o.parse(ctx, c, args)
	if err != nil {
		return err
	}
	end, err := o.findEnd(ctx, env, c)
	if err != nil {
		return err
	}
	p := &printer{env: env, previous: o.previous, onlyProblems: o.problems}
	if o.previous && env.Printer().Format != cli.JSON {
		return cli.Usagef("--previous requires -o json")
	}
	if env.HumanOutput() && env.Printer().Fits() {
		p.narrator = &narrator{env: env, client: c, ends: end != 0}
		if o.from.Given() || o.after.Given() {
			p.narrator.past = &folder{}
		}
	}
	opts.Previous = opts.Previous || p.narrator != nil || o.problems || env.Printer().Wide
	// Resources are shown with the fields that have changed.
	opts.Previous = opts.Previous || len(opts.Kinds) == 0 || slices.Contains(opts.Kinds, holdfast.Kind_KIND_RESOURCE)

	err = o.follow(ctx, env, c, opts, end, func(ev client.Event) error { return p.handle(ctx, ev) })
	if p.narrator != nil { // the watch may have ended before it has caught up
		err = cmp.Or(err, p.narrator.flush())
	}
	return err
}

func (o *options) parse(ctx context.Context, c *client.Client, args []string) (client.WatchOptions, error) {
	opts := client.WatchOptions{Initial: o.initial, Previous: o.previous}
	var given []string
	for _, f := range []struct {
		flag  string
		point *past.Point
		start func(uint64) client.Start
	}{{"--from", &o.from, client.From}, {"--after", &o.after, client.After}} {
		if !f.point.Given() {
			continue
		}
		revision, err := f.point.Revision(ctx, c, nil, nil)
		if err != nil {
			return opts, err
		}
		given, opts.Start = append(given, f.flag), f.start(revision)
	}
	if o.initial {
		given = append(given, "--initial")
	}
	if len(given) > 1 {
		return opts, cli.Usagef("%s cannot be used together", strings.Join(given, " and "))
	}

	var err error
	if opts.Selector.Where, err = o.selector.Text(); err != nil {
		return opts, err
	}
	err = limitToKinds(ctx, c, &opts, args)
	return opts, err
}

// limitToKinds limits a watch to the kinds of objects, or the kinds of resources, that the arguments name.
func limitToKinds(ctx context.Context, c *client.Client, opts *client.WatchOptions, args []string) error {
	var resourceKinds []string
	for _, arg := range args {
		k, errUnknown := command.KindNamed(arg)
		if errUnknown != nil {
			err := command.CheckResourceKind(ctx, c, arg)
			if errkind.Is(err, errkind.NotFound) || errkind.Is(err, errkind.Invalid) {
				return &cli.UsageError{Msg: errUnknown.Error() + ", or a kind of resource", Hint: errkind.Hint(err)}
			} else if err != nil {
				return err
			}
			k, resourceKinds = kinds.Resource(), append(resourceKinds, arg)
		}
		if !slices.Contains(opts.Kinds, k.Number) {
			opts.Kinds = append(opts.Kinds, k.Number)
		}
	}

	switch {
	case len(resourceKinds) == 0:
		return nil
	case len(opts.Kinds) > 1:
		return cli.Usagef("a kind of resource, such as %s, cannot be watched together with other objects", resourceKinds[0])
	}
	opts.Selector.Where = kinds.OfResourceKinds(resourceKinds, opts.Selector.Where)
	return nil
}
