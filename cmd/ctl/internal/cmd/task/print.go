package task

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/docker"
	"holdfast/cmd/ctl/internal/objects/listing"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/kinds"
)

// Ps completes a command that lists the tasks which find returns for its arguments.
func Ps(env *command.Env, cmd *cobra.Command, find func(context.Context, *client.Client, []string) ([]kinds.Object, error)) *cobra.Command {
	filter, p, fs := &listing.Filter{}, &printer{byName: true}, cmd.Flags()
	filter.AddFlag(fs, kinds.Task())
	env.AddFormat(fs)
	env.AddNoTrunc(fs)
	p.flags(fs)
	cmd.RunE = env.Run(func(ctx context.Context, c *client.Client, args []string) error {
		tasks, err := find(ctx, c, args)
		if err != nil {
			return err
		}
		if tasks, err = filter.Apply(ctx, c, tasks); err != nil {
			return err
		}
		return p.print(ctx, env, c, tasks)
	})
	return env.WithLocal(cmd)
}

// printer prints lists of tasks.
type printer struct {
	noResolve bool
	byName    bool                 // with --format, sort as docker does
	nodes     map[string]*api.Node // only their names, by ID
}

func (p *printer) flags(fs *pflag.FlagSet) {
	fs.BoolVar(&p.noResolve, "no-resolve", false, "show node IDs instead of names; with --format, also show service IDs instead of names")
}

func (p *printer) print(ctx context.Context, env *command.Env, c *client.Client, tasks []kinds.Object) error {
	if (env.HumanOutput() || env.Template() != "") && !p.noResolve {
		var err error
		if p.nodes, err = command.NodeKeys(ctx, c); err != nil {
			return err
		}
	}
	if env.Template() != "" {
		return p.format(env, tasks)
	}

	view := command.ViewOf(kinds.Task())
	view.Order = p.compare
	for i, column := range view.Columns {
		switch column.Title {
		case "NODE":
			view.Columns[i].Value = func(o kinds.Object) string {
				t := asTask(o)
				if p.nodes[t.NodeID] == nil && env.Printer().Fits() {
					return env.Printer().ID(t.NodeID)
				}
				return p.node(t)
			}
		case "NAME":
			view.Columns[i].Brief = func(o kinds.Object) string { return p.briefName(asTask(o)) }
		}
	}
	since := cli.Column[kinds.Object]{
		Title: "SINCE", Holds: holds.Essential, Fit: cli.Fit{Where: cli.OnTerminal},
		Value: func(o kinds.Object) string { return display.Age(kinds.InStateSince(asTask(o)), env.Clock()) },
	}
	if env.Printer().Wide {
		view.Wide = append(view.Wide, since)
	} else {
		view.Columns = slices.Insert(view.Columns, len(view.Columns)-1, since) // before ERROR
	}
	return cli.PrintList(env.Printer(), view, tasks)
}

// compare orders tasks by their slots, and within a slot the newest first.
func (p *printer) compare(x, y kinds.Object) int {
	a, b := asTask(x), asTask(y)
	return cmp.Or(display.CompareNames(p.briefName(a), p.briefName(b)), cmp.Compare(b.Meta.CreatedVersion.Index, a.Meta.CreatedVersion.Index))
}

// briefName returns SERVICE.SLOT, which other commands accept.
func (p *printer) briefName(t *api.Task) string {
	return cmp.Or(t.Annotations.Name, kinds.SlotName(t, p.nodes[t.NodeID]), strings.TrimSuffix(kinds.TaskName(t), "."+t.ID))
}

// format prints tasks for --format. In a table, the earlier tasks of a slot hang below the newest.
func (p *printer) format(env *command.Env, tasks []kinds.Object) error {
	if p.byName {
		slices.SortStableFunc(tasks, func(x, y kinds.Object) int {
			a, b := asTask(x), asTask(y)
			return cmp.Or(cmp.Compare(a.ServiceAnnotations.Name, b.ServiceAnnotations.Name), cmp.Compare(a.Slot, b.Slot),
				cmp.Compare(p.name(a), p.name(b)), b.Meta.CreatedAt.Compare(a.Meta.CreatedAt), cmp.Compare(b.Meta.CreatedVersion.Index, a.Meta.CreatedVersion.Index))
		})
	}
	indent := map[string]string{}
	for i, t := range tasks {
		if i > 0 && p.byName && docker.IsTable(env.Template()) && p.name(asTask(t)) == p.name(asTask(tasks[i-1])) {
			indent[t.GetID()] = ` \_ `
		}
	}
	name := func(t *api.Task) string { return indent[t.ID] + p.name(t) }
	return docker.Tasks(env.Clock(), env.NoTrunc() || env.Quiet(), name, p.node).PrintObjects(env.Printer(), env.Template(), tasks)
}

// name returns SERVICE.SLOT, or SERVICE.NODE for a task without a slot.
func (p *printer) name(t *api.Task) string {
	service := t.ServiceAnnotations.Name
	if p.noResolve || service == "" {
		service = t.ServiceID
	}
	if t.Slot == 0 {
		return service + "." + t.NodeID
	}
	return service + "." + strconv.FormatUint(t.Slot, 10)
}

// node returns the hostname of a task's node, or its ID if it was removed.
func (p *printer) node(t *api.Task) string {
	if n := p.nodes[t.NodeID]; n != nil {
		return cmp.Or(kinds.Node().Name(n), t.NodeID)
	}
	return t.NodeID
}

func asTask(o kinds.Object) *api.Task { return o.(*api.Task) } //nolint:errcheck // it is a list of tasks
