package volume

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/localvolume"
	"holdfast/cmd/ctl/internal/objects/listing"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/kinds"
)

type lsOptions struct {
	local, sizes bool
	nodes        []string
	image        *api.ContainerSpec
}

// listedVolume is a row of "ctl volume ls --local".
type listedVolume struct {
	Name   string `json:"name"`
	Node   string `json:"node"`
	NodeID string `json:"nodeId"`
	// State is current, earlier, incomplete or missing.
	State string `json:"state"`
	// Confirmed is false if the node has not answered, so that the row comes from the records.
	Confirmed bool     `json:"confirmed"`
	Users     []string `json:"users"`
	Size      *int64   `json:"size,omitempty"`
}

func newLs(env *command.Env) *cobra.Command {
	o := &lsOptions{}
	isSelective := false
	cmd := listing.Ls{
		Kind: kinds.Volume(), LocalFlag: "any-manager",
		Print: func(ctx context.Context, env *command.Env, c *client.Client, volumes []kinds.Object) error {
			if isSelective || !cli.IsTerminal(env.Streams.Out) || !env.HumanOutput() {
				return printVolumes(ctx, env, c, volumes)
			}
			return printBothKinds(ctx, env, c, volumes)
		},
	}.New(env)
	cmd.Short = "List cluster volumes, or the local volumes of the nodes"
	cmd.Long = `List cluster volumes. A terminal also shows the local volumes that the managers have recorded.

With --local, the engines are asked for their named local volumes, and the records are corrected. A copy is "earlier" if
its tasks have moved on, "incomplete" if a copy into it has failed, and "missing" if the engine lacks it although it has
a user or a mark. The command names the nodes that could not be asked, and shows their records as "unconfirmed".

` + strings.Replace(localvolume.Needs, "do this", "use --local", 1)
	cmd.Example += "\n  ctl volume ls --local --size"

	fs := cmd.Flags()
	fs.BoolVar(&o.local, "local", false, "ask the engines for their local volumes, and list those")
	fs.BoolVarP(&o.sizes, "size", "s", false, "with --local, show the sizes, for which the engines read all directories")
	fs.StringArrayVar(&o.nodes, "node", nil, "with --local, ask only this `NODE`")
	o.image = localvolume.AddImageFlag(fs)

	listCluster := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ofCluster := []string{"filter", "selector", "revision", "format", "count", "watch", "sort", "reverse", "any-manager"}
		ofLocal := []string{"size", "node", "image"}
		clusterFlag, localFlag := slices.IndexFunc(ofCluster, fs.Changed), slices.IndexFunc(ofLocal, fs.Changed)
		isSelective = clusterFlag >= 0
		switch {
		case o.local && isSelective:
			return cli.Usagef("--%s cannot be used with --local", ofCluster[clusterFlag])
		case o.local:
			return env.Run(func(ctx context.Context, c *client.Client, _ []string) error { return o.listLocal(ctx, env, c) })(cmd, args)
		case localFlag >= 0:
			return cli.Usagef("--%s requires --local", ofLocal[localFlag])
		}
		return listCluster(cmd, args)
	}
	return cmd
}

// printBothKinds prints the cluster volumes, and the records of the local ones. It starts no relay, so that any reader can use it.
func printBothKinds(ctx context.Context, env *command.Env, c *client.Client, volumes []kinds.Object) error {
	records, err := command.FindAs[kinds.Object](ctx, c, kinds.LocalVolume(), holdfast.Selector{})
	if err != nil || len(records) == 0 { // a limited certificate, or an older manager, has only the one kind
		return printVolumes(ctx, env, c, volumes)
	}

	if len(volumes) > 0 {
		if err := printVolumes(ctx, env, c, volumes); err != nil {
			return err
		}
		if err := env.Printf(""); err != nil {
			return err
		}
	}
	if err := command.PrintList(ctx, env, c, kinds.LocalVolume(), records); err != nil {
		return err
	}
	env.Notef("these local volumes are recorded; to ask the nodes: ctl volume ls --local")
	return nil
}

func (o *lsOptions) listLocal(ctx context.Context, env *command.Env, c *client.Client) error {
	r := &holdfast.ListLocalVolumes{Sizes: o.sizes}
	for _, name := range o.nodes {
		v, err := onNode(ctx, c, "", name)
		if err != nil {
			return err
		}
		r.NodeIDs = append(r.NodeIDs, v.NodeID)
	}
	nodes, err := localvolume.Calls{Env: env, Client: c, Image: o.image}.List(ctx, r)
	if err != nil {
		return err
	}

	if err := cli.PrintList(env.Printer(), o.view(), rowsOf(nodes)); err != nil {
		return err
	}
	for _, n := range nodes {
		if n.Error != "" {
			env.Notef("warning: the list may lack volumes: %s", n.Error)
		}
	}
	return nil
}

func rowsOf(nodes []*holdfast.NodeVolumes) (rows []*listedVolume) {
	for _, n := range nodes {
		for _, v := range n.Volumes {
			row := &listedVolume{
				Name: v.Name, Node: n.Node, NodeID: n.NodeID, State: display.Word(v.State), Confirmed: n.Error == "",
				Users: append([]string{}, v.Users...),
			}
			if v.Bytes >= 0 {
				row.Size = &v.Bytes
			}
			rows = append(rows, row)
		}
	}
	slices.SortStableFunc(rows, func(a, b *listedVolume) int { return cmp.Compare(a.Name, b.Name) })
	return rows
}

func (o *lsOptions) view() cli.View[*listedVolume] {
	name := func(v *listedVolume) string { return v.Name }
	view := cli.View[*listedVolume]{ID: name, Name: name, Columns: []cli.Column[*listedVolume]{
		{Title: "NAME", Holds: holds.Name | holds.Essential, Value: name},
		{Title: "NODE", Holds: holds.Name, Value: func(v *listedVolume) string { return v.Node }},
		{Title: "COPY", Value: func(v *listedVolume) string {
			if !v.Confirmed {
				return v.State + " (unconfirmed)"
			}
			return v.State
		}},
		{Title: "USED BY", Fit: cli.Fit{WholeTitle: true}, Value: func(v *listedVolume) string { return strings.Join(v.Users, ", ") }},
	}}

	if o.sizes {
		view.Columns = slices.Insert(view.Columns, 3, cli.Column[*listedVolume]{Title: "SIZE", Value: func(v *listedVolume) string {
			if v.Size == nil {
				return "unknown"
			}
			return display.Size(*v.Size)
		}})
	}
	return view
}
