package service

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/servicelist"
	"holdfast/cmd/ctl/internal/deploy/glance"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/cmd/ctl/internal/objects/listing"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

func newLs(env *command.Env) *cobra.Command {
	return listing.Ls{Kind: kinds.Service(), Print: Print, Computed: computeColumns}.New(env)
}

// Print prints a list of services. A table also shows the number of running tasks and, if some are missing, why.
func Print(ctx context.Context, env *command.Env, c *client.Client, services []kinds.Object) error {
	p := env.Printer()
	if !env.HumanOutput() && env.Template() == "" {
		return cli.PrintList(p, command.ViewOf(kinds.Service()), services)
	}

	confirmed, err := countsAreConfirmed(ctx, c)
	if err != nil {
		return err
	}
	if !confirmed {
		env.Notef("the cluster was handed back to Docker, so the engines no longer report their tasks here; see: ctl cluster status")
	}
	if p.Fits() && confirmed && env.Template() == "" {
		return printForPeople(ctx, p, c, services)
	}

	statuses, err := rollout.StatusesOf(ctx, c, services)
	if err != nil {
		return err
	}
	facts := servicelist.Facts{Statuses: statuses, Confirmed: confirmed}
	if env.Template() != "" {
		return facts.Placeholders().PrintObjects(p, env.Template(), services)
	}
	return cli.PrintList(p, command.ViewWith(kinds.Service(), facts.Full(services)), services)
}

func printForPeople(ctx context.Context, p cli.Printer, c *client.Client, objects []kinds.Object) error {
	nodes, err := rollout.NodesByID(ctx, c)
	if err != nil {
		return err
	}

	services := make([]*api.Service, len(objects))
	for i, o := range objects {
		services[i], _ = o.(*api.Service)
	}
	all, err := glance.OfServices(ctx, c, services, nodes)
	if err != nil {
		return err
	}

	facts := servicelist.Facts{Glances: map[string]servicelist.Glance{}, Now: p.Now}
	var shown []kinds.Object
	for _, g := range all {
		facts.Glances[g.Service.ID], shown = g, append(shown, g.Service)
	}
	view := command.ViewOf(kinds.Service())
	view.Columns = facts.AtAGlance()
	return cli.PrintList(p, view, shown)
}

// computeColumns implements listing.Ls.Computed.
func computeColumns(ctx context.Context, c *client.Client, services []kinds.Object) ([]cli.Column[kinds.Object], error) {
	confirmed, err := countsAreConfirmed(ctx, c)
	var statuses map[string]*rollout.Status
	if err == nil {
		statuses, err = rollout.StatusesOf(ctx, c, services)
	}

	// A row shows a service as it was in its event, even if it has been scaled or removed since.
	for _, o := range services {
		s, _ := o.(*api.Service)
		if status := statuses[s.ID]; status != nil && s.Spec.GetReplicated() != nil {
			status.DesiredTasks = s.Spec.GetReplicated().Replicas
		}
	}

	facts := servicelist.Facts{Statuses: statuses, Confirmed: confirmed}
	return command.ViewWith(kinds.Service(), facts.Computed()).Columns, err
}

// countsAreConfirmed reports whether the engines still report to this cluster. They stop when a hand-back is committed.
func countsAreConfirmed(ctx context.Context, c *client.Client) (bool, error) {
	clusters, err := command.FindAs[*api.Cluster](ctx, c, kinds.Cluster(), holdfast.Selector{})
	return !slices.ContainsFunc(clusters, func(c *api.Cluster) bool { return c.GetHandBack().GetIndex() != 0 }), err
}
