package command

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command/docker"
	"holdfast/cmd/ctl/internal/command/servicelist"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/kinds"
)

// AddFormat adds docker's --format to a command that lists.
func (e *Env) AddFormat(fs *pflag.FlagSet) {
	fs.StringVar(&e.template, "format", "",
		"format the output as docker does: a `TEMPLATE` such as '{{.ID}}', 'table TEMPLATE', table, or json; "+
			"json shows the available placeholders")
}

// AddInspectFormat adds docker's --format and --pretty to inspect.
func (e *Env) AddInspectFormat(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&e.template, "format", "f", "", "print objects in Docker's format, using a `TEMPLATE` such as '{{.ID}}', or json")
	pretty := cmd.Flags().Bool("pretty", false, "print objects in Docker's format, as YAML")
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if !*pretty {
			return nil
		}
		if e.template != "" || e.output.Format != "" {
			return cli.Usagef("--pretty cannot be used with --format or -o")
		}
		e.template = "pretty"
		return nil
	}
}

// AddNoTrunc adds --no-trunc.
func (e *Env) AddNoTrunc(fs *pflag.FlagSet) {
	fs.BoolVar(&e.noTrunc, "no-trunc", false, "do not truncate the output")
}

// Template returns the value of --format. As in docker, -q overrides "table" but no template.
func (e *Env) Template() string {
	if e.quiet && e.template == "table" {
		return ""
	}
	return e.template
}

// NoTrunc reports whether --no-trunc was given.
func (e *Env) NoTrunc() bool { return e.noTrunc }

// ShareOutputFlag adds a flag that may be repeated and whose shorthand is -o, as in docker. A value that is an output format still sets that.
func (e *Env) ShareOutputFlag(fs *pflag.FlagSet, list *[]string, name, usage string) {
	fs.AddFlag(&pflag.Flag{Name: "output", Value: &e.output, Hidden: true}) // in place of the global one, which has the shorthand
	fs.FuncP(name, "o", usage+"; or an output format", func(v string) error {
		if slices.Contains(cli.Outputs(), strings.SplitAfter(v, "=")[0]) {
			return e.output.Set(v)
		}
		*list = append(*list, v)
		return nil
	})
}

// PrintList prints objects of a kind that needs no other objects to be shown, with or without --format.
func PrintList(ctx context.Context, env *Env, c *client.Client, k *kinds.Kind, objects []kinds.Object) error {
	p, format := env.Printer(), env.Template()
	if format == "" {
		return cli.PrintList(p, ViewOf(k), objects)
	}
	switch k.Number {
	case holdfast.Kind_KIND_SERVICE:
		return servicelist.Facts{}.Placeholders().PrintObjects(p, format, objects)
	case holdfast.Kind_KIND_NETWORK:
		return docker.Networks(env.noTrunc).PrintObjects(p, format, objects)
	case holdfast.Kind_KIND_SECRET:
		return docker.Secrets(env.Clock()).PrintObjects(p, format, objects)
	case holdfast.Kind_KIND_CONFIG:
		return docker.Configs(env.Clock()).PrintObjects(p, format, objects)
	}
	cluster, err := clusterOf(ctx, c)
	if err != nil {
		return err
	}
	isSelf, err := selfAmongManagers(ctx, c)
	if err != nil {
		return err
	}
	return docker.Nodes(cluster, isSelf).PrintObjects(p, format, objects)
}

// PrintInspected prints objects as inspect does: as JSON, or in the shapes of docker if there is a --format.
func PrintInspected(ctx context.Context, env *Env, c *client.Client, k *kinds.Kind, objects []kinds.Object) (err error) {
	if env.template == "" {
		return cli.PrintObjects(env.Printer(), ViewOf(k), objects)
	}
	var cluster *api.Cluster
	if k.Number == holdfast.Kind_KIND_NODE {
		if cluster, err = clusterOf(ctx, c); err != nil {
			return err
		}
	}
	var shapes []any
	for _, o := range objects {
		shapes = append(shapes, docker.Shape(o, cluster))
	}
	return docker.Inspect(env.Printer(), env.template, shapes)
}

// DockerHas reports whether docker shows objects of a kind, so that there is a --format for them.
func DockerHas(k *kinds.Kind) bool {
	return slices.Contains([]string{"service", "task", "node", "network", "secret", "config"}, k.Noun)
}

// clusterOf returns the cluster object, or nil if there is none, or none is kept of the revision that is read.
func clusterOf(ctx context.Context, c *client.Client) (*api.Cluster, error) {
	all, err := client.Collect(Find(ctx, c, kinds.Cluster(), &holdfast.ListRequest{}))
	if errkind.Is(err, errkind.OutOfRange) {
		return nil, nil
	}
	if len(all) == 0 {
		return nil, err
	}
	return all[0].(*api.Cluster), err //nolint:errcheck // Find has checked the kind
}

// Of lets a function of one type of object take any, in a list that has only this type.
func Of[T kinds.Object, V any](f func(T) V) func(kinds.Object) V {
	return func(o kinds.Object) V { return f(o.(T)) } //nolint:errcheck // see above
}

// wideColumns returns the columns that -o wide adds to the usual ones of a kind.
func wideColumns(k *kinds.Kind, usual []kinds.Column[kinds.Object]) []cli.Column[kinds.Object] {
	var all []cli.Column[kinds.Object]
	add := func(title string, content holds.Content, value func(kinds.Object) string) {
		if !slices.ContainsFunc(usual, func(c kinds.Column[kinds.Object]) bool { return c.Title == title }) {
			all = append(all, cli.Column[kinds.Object]{Title: title, Holds: content, Value: value})
		}
	}
	switch k.Number {
	case holdfast.Kind_KIND_NODE:
		add("ADDRESS", holds.Text, Of(func(n *api.Node) string { return n.Status.Addr }))
		add("ENGINE VERSION", holds.Text, Of(func(n *api.Node) string { return n.Description.GetEngine().GetEngineVersion() }))
	case holdfast.Kind_KIND_TASK:
		add("PORTS", holds.Text, Of(docker.TaskPorts))
	}
	add("CREATED", holds.Time, func(o kinds.Object) string { return display.Time(o.GetMeta().CreatedAt) })
	add("LABELS", holds.Text, func(o kinds.Object) string { return display.Labels(k.Labels(o)) })
	return all
}
