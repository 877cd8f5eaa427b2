package volumecheck

import (
	"context"
	"net"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/localvolume"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/constraint"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/task"
)

// CheckExternal refuses a spec if a task could miss one of its external volumes, in whose place an engine would create an empty one.
// external has the names of those volumes. old is the spec that the service has now, or nil.
func CheckExternal(ctx context.Context, env *command.Env, c *client.Client, old, spec *api.ServiceSpec, external []string) error {
	for _, m := range spec.Task.GetContainer().GetMounts() {
		isSame := func(before *api.Mount) bool { return before.GetType() == m.Type && before.GetSource() == m.Source }
		isMounted := old != nil && slices.ContainsFunc(old.Task.GetContainer().GetMounts(), isSame)
		if isMounted || !task.IsLocalVolume(m) || !slices.Contains(external, m.Source) {
			continue
		}
		if err := checkExternal(ctx, env, c, spec, m); err != nil {
			return errkind.Naming(err, "service", spec.Annotations.Name)
		}
	}
	return nil
}

func checkExternal(ctx context.Context, env *command.Env, c *client.Client, spec *api.ServiceSpec, m *api.Mount) error {
	byName := holdfast.Selector{Names: []string{m.Source}}
	clusterVolumes, err := command.FindAs[*api.Volume](ctx, c, kinds.Volume(), byName)
	if err != nil {
		return err
	}
	if len(clusterVolumes) > 0 {
		return errkind.New(errkind.Refused, "%s is a cluster volume, but this mount would create an empty local one", m.Source).
			WithHint("use the long syntax of the mount, with type: cluster")
	}
	if !localdata.HasHomes(spec) || !localdata.IsKept(spec, &spec.Task, m) || strings.Contains(m.Source, "{{") {
		return nil
	}

	nodes, err := eligibleNodes(ctx, c, spec)
	if err != nil || len(nodes) <= 1 {
		return err
	}
	records, err := command.FindAs[*api.LocalVolume](ctx, c, kinds.LocalVolume(), byName)
	if err != nil || slices.ContainsFunc(records, func(v *api.LocalVolume) bool { return !v.Earlier }) {
		return err
	}

	// A volume that was created by hand gets its record when the nodes are asked. Not everybody may ask them.
	asked := &holdfast.ListLocalVolumes{}
	for _, n := range nodes {
		asked.NodeIDs = append(asked.NodeIDs, n.ID)
	}
	answers, err := localvolume.Calls{Env: env, Client: c, Image: spec.Task.GetContainer()}.List(ctx, asked)
	if err != nil {
		env.Notef("warning: cannot ask the nodes for the volume %s: %v", m.Source, err)
	}
	for _, n := range answers {
		if n.Error != "" {
			env.Notef("warning: cannot ask for the volume %s: %s", m.Source, n.Error)
		}
	}

	ctx, cancel := env.RestartTimeout(ctx)
	defer cancel()
	records, err = command.FindAs[*api.LocalVolume](ctx, c, kinds.LocalVolume(), byName)
	if err != nil || slices.ContainsFunc(records, func(v *api.LocalVolume) bool { return !v.Earlier }) {
		return err
	}
	return errkind.New(errkind.Refused, "no node is known to have the external volume %s, and the service could start on %d nodes",
		m.Source, len(nodes)).
		WithHint("add the constraint node.hostname==HOSTNAME for the node that has it; " +
			"if every node has it, as with NFS, add holdfast.sticky=false to deploy.labels")
}

// eligibleNodes returns the engines that meet the constraints of a spec.
func eligibleNodes(ctx context.Context, c *client.Client, spec *api.ServiceSpec) ([]*api.Node, error) {
	nodes, err := command.FindAs[*api.Node](ctx, c, kinds.Node(), holdfast.Selector{})
	managers := map[string]bool{}
	for _, n := range nodes {
		if host, _, err := net.SplitHostPort(n.ManagerStatus.GetAddr()); err == nil {
			managers[host] = true
		}
	}

	constraints := constraint.ParseSet(spec.Task.Placement.GetConstraints())
	return slices.DeleteFunc(nodes, func(n *api.Node) bool {
		return !kinds.IsWorker(n) || !constraints.Matches(constraint.WithRole(n, managers))
	}), err
}
