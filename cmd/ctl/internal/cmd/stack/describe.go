package stack

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/cmd/service"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/glance"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
)

// describedReleases is the number of releases in a description.
const describedReleases = 5

func newDescribe(env *command.Env) *cobra.Command {
	return command.WithoutOutput(env.WithLocal(&cobra.Command{
		Use:   "describe [flags] NAME…",
		Short: "Show the state, objects, tasks and last releases of stacks",
		Long: `Show the state of stacks, their objects, their tasks and their last releases. The output is meant for people, and may
change. Scripts should use "ctl stack why -o json" and "ctl stack get".`,
		Example: "  ctl stack describe shop",
		Args:    usage.MinArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			return glance.EachDescribed(env, args, func(env *command.Env, name string) error { return describe(ctx, env, c, name) })
		}),
	}), "ctl stack why")
}

func describe(ctx context.Context, env *command.Env, c *client.Client, name string) error {
	services, err := servicesOf(ctx, c, name)
	if err != nil {
		return err
	}
	releases, err := releasesOf(ctx, c, name)
	if err != nil {
		return err
	}
	fields, err := fieldsOf(ctx, env, c, name, releases)
	if err != nil {
		return err
	}

	p, state := env.Printer(), "deployed by another tool, without a release"
	if len(releases) > 0 {
		newest := releases[len(releases)-1]
		state = fmt.Sprintf("release %d, %s", newest.Number, outcomeOf(newest))
	}
	if err := p.Paragraph("", name+": "+p.Prose(state)); err != nil {
		return err
	}
	if err := env.Printf(""); err != nil {
		return err
	}
	if err := p.Fields(fields); err != nil {
		return err
	}

	if err := describeServices(ctx, env, c, name, services); err != nil || len(releases) == 0 {
		return err
	}
	if err := env.Printf("\nLast releases:"); err != nil {
		return err
	}
	releases = releases[max(0, len(releases)-describedReleases):]
	return cli.PrintList(p, historyView(releases), releases)
}

// fieldsOf names the objects of a stack besides its services, and those that have drifted from its release.
func fieldsOf(
	ctx context.Context, env *command.Env, c *client.Client, name string, releases []*holdfast.Release,
) (all []cli.Field, _ error) {
	ofStack := holdfast.Selector{Labels: map[string]string{namespace: name}}
	for _, k := range []*kinds.Kind{kinds.Network(), kinds.Secret(), kinds.Config()} {
		objects, err := client.Collect(command.Find(ctx, c, k, &holdfast.ListRequest{Selector: ofStack, KeysOnly: true}))
		if err != nil {
			return nil, err
		}

		var names []string
		for _, o := range objects {
			names = append(names, k.Name(o))
		}
		slices.SortFunc(names, display.CompareNames)
		all = append(all, cli.Line(strings.ToUpper(k.Noun[:1])+k.Noun[1:]+"s", cmp.Or(strings.Join(names, ", "), "none")))
	}

	if len(releases) == 0 || env.Local() { // only the leader can compare
		return all, nil
	}
	stack := &holdfast.Stack{Name: name, Release: releases[len(releases)-1]}
	for _, drift := range driftColumns(ctx, env, c, []*holdfast.Stack{stack}) {
		all = append(all, cli.Line("Drift", drift.Value(stack)+"; to see the changes: ctl stack diff "+display.ShellWord(name)))
	}
	return all, nil
}

func describeServices(ctx context.Context, env *command.Env, c *client.Client, name string, objects []kinds.Object) error {
	if len(objects) == 0 {
		return nil
	}
	if err := env.Printf("\nServices:"); err != nil {
		return err
	}
	if err := service.Print(ctx, env, c, objects); err != nil {
		return err
	}

	nodes, err := rollout.NodesByID(ctx, c)
	if err != nil {
		return err
	}
	found, err := findTasks(ctx, c, []string{name})
	if err != nil {
		return err
	}
	tasks := make([]*api.Task, len(found))
	for i, o := range found {
		tasks[i], _ = o.(*api.Task)
	}
	return glance.PrintTasks(env, tasks, nodes, "ctl stack ps "+display.ShellWord(name))
}
