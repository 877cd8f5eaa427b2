package node

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/command/values"
	"holdfast/cmd/ctl/internal/deploy/change"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

type updateOptions struct {
	availability, role string
	addr               string
	hasAvailability    bool
	labelAdd, labelRm  []string
}

// edit holds the changes that the flags ask for.
type edit struct {
	availability *api.NodeSpec_Availability
	drain        *api.Drain
	role         *api.NodeRole
	listenPort   uint16
	addr         string // of a manager engine
	add          map[string]string
	remove       []string
}

func newUpdate(env *command.Env) *cobra.Command {
	o := &updateOptions{}
	cmd := &cobra.Command{
		Use:     "update [flags] HOSTNAME|ID",
		Short:   "Change the availability, the labels, the role or the address of a node",
		Example: "  ctl node update --availability drain worker-1\n  ctl node update --label-add disk=ssd worker-1",
		Args: cobra.MatchAll(usage.ExactArgs(1), func(cmd *cobra.Command, _ []string) error {
			o.hasAvailability = cmd.Flags().Changed("availability")
			_, err := o.parse()
			return err
		}),
	}
	fs := cmd.Flags()
	fs.StringVar(&o.availability, "availability", "", "availability of the node: active|pause|drain")
	fs.StringVar(&o.role, "role", "", "role of the engine (see ctl node promote): worker|manager")
	fs.StringVar(&o.addr, "addr", "", "new address of a manager engine, `HOST[:PORT]`; without PORT, the port stays the same")
	fs.StringArrayVar(&o.labelAdd, "label-add", nil, "add or replace a label, `KEY[=VALUE]`")
	fs.StringArrayVar(&o.labelRm, "label-rm", nil, "remove the label with this `KEY`")
	cmd.RunE = env.Run(func(ctx context.Context, c *client.Client, args []string) error {
		return runUpdate(ctx, env, c, o, args[0])
	})
	confirmLastDemotion(env, cmd, false, func(_ context.Context, _ *client.Client, args []string) ([]string, error) {
		if o.role != "worker" {
			return nil, nil
		}
		return args, nil
	})
	return cmd
}

func runUpdate(ctx context.Context, env *command.Env, c *client.Client, o *updateOptions, name string) error {
	e, err := o.parse()
	if err != nil {
		return err
	}
	if o.availability == "drain" { // as with docker, this stops them
		if err := noteBoundTasks(ctx, env, c, name); err != nil {
			return err
		}
	}
	n, warnings, err := setWithWarnings(ctx, c, name, e)
	if err != nil {
		return err
	}
	for _, warning := range warnings {
		env.Notef("warning: %s", warning)
	}
	return command.PrintDone(env, kinds.Node(), n, "Updated %s.")
}

// setOne changes a node.
func setOne(ctx context.Context, c *client.Client, name string, e edit) (*api.Node, error) {
	n, _, err := setWithWarnings(ctx, c, name, e)
	return n, err
}

// setWithWarnings is setOne for a change of the address, of which the managers may warn.
func setWithWarnings(ctx context.Context, c *client.Client, name string, e edit) (n *api.Node, warnings []string, err error) {
	n, err = command.Edit(ctx, c, kinds.Node(), name, func(n *api.Node) (*api.Node, error) {
		e.apply(&n.Spec)
		r, err := c.Control().UpdateNode(ctx, &api.UpdateNodeRequest{
			NodeID: n.ID, NodeVersion: &n.Meta.Version, Spec: &n.Spec, ManagerEngineAddr: e.addr,
		})
		warnings = r.GetWarnings()
		return r.GetNode(), err
	})
	return n, warnings, err
}

func (o *updateOptions) parse() (edit, error) {
	e := edit{remove: o.labelRm, addr: o.addr}
	if o.hasAvailability {
		n, err := values.ParseChoice(o.availability, "active", "pause", "drain")
		if err != nil {
			return e, cli.Usagef("--availability: %v", err)
		}
		a := api.NodeSpec_Availability(n)
		e.availability = &a
	}
	if o.role != "" {
		n, err := values.ParseChoice(o.role, "worker", "manager")
		if err != nil {
			return e, cli.Usagef("--role: %v", err)
		}
		e.role = new(api.NodeRole(n))
	}
	var err error
	if e.add, err = values.ParseLabels(o.labelAdd); err != nil {
		return e, cli.Usagef("--label-add: %v", err)
	}
	return e, nil
}

func (e edit) apply(spec *api.NodeSpec) {
	if e.role != nil {
		spec.DesiredRole = *e.role
	}
	if e.listenPort != 0 {
		spec.ListenPort = uint32(e.listenPort)
	}
	if e.availability != nil {
		spec.Availability = *e.availability
	}
	if e.drain != nil {
		change.SetDrain(spec, e.drain)
	}
	spec.Annotations.Labels = values.EditLabels(spec.Annotations.Labels, e.remove, e.add)
}
