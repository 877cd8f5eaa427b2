package network

import (
	"context"
	"fmt"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

// list prints a list of networks. A table also shows how many of their addresses are in use.
func list(ctx context.Context, env *command.Env, c *client.Client, networks []kinds.Object) error {
	if env.Template() != "" {
		return command.PrintList(ctx, env, c, kinds.Network(), networks)
	}
	p, view := env.Printer(), command.ViewOf(kinds.Network())
	if p.Format == "" || p.Format == cli.Table {
		addresses, err := addressColumn(ctx, c, networks)
		if err != nil {
			return err
		}
		const place = 4 // after ID, NAME, DRIVER and SUBNETS
		view.Columns = slices.Insert(view.Columns, place, addresses...)
	}
	return cli.PrintList(p, view, networks)
}

// addressColumn implements listing.Ls.Computed.
func addressColumn(ctx context.Context, c *client.Client, _ []kinds.Object) ([]cli.Column[kinds.Object], error) {
	r, err := c.Cluster().Status(ctx, &holdfast.StatusRequest{})
	used := map[string]string{}
	for _, n := range r.GetNetworks() {
		used[n.ID] = fmt.Sprintf("%d/%d", n.Used, n.Total)
	}
	return []cli.Column[kinds.Object]{{Title: "ADDRESSES", Value: func(o kinds.Object) string { return used[o.GetID()] }}}, err
}
