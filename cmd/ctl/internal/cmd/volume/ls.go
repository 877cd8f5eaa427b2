package volume

import (
	"context"
	"maps"
	"slices"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/internal/model/clustervolume"
	"holdfast/internal/model/kinds"
)

// printVolumes prints a list of volumes. Their topologies are known only once the driver has created them, so this is where users learn
// of a missing label.
func printVolumes(ctx context.Context, env *command.Env, c *client.Client, volumes []kinds.Object) error {
	if env.HumanOutput() {
		warnOfTopologies(ctx, env, c, volumes)
	}
	return command.PrintList(ctx, env, c, kinds.Volume(), volumes)
}

// warnOfTopologies names the volumes that need a node label which no node has. It says nothing if the nodes cannot be read.
func warnOfTopologies(ctx context.Context, env *command.Env, c *client.Client, volumes []kinds.Object) {
	var nodes map[string]*api.Node
	for _, o := range volumes {
		v, _ := o.(*api.Volume)
		if clustervolume.TopologyWarning(v, slices.Values([]*api.Node{})) == "" { // it has no topology
			continue
		}
		if nodes == nil {
			var err error
			if nodes, err = rollout.NodesByID(ctx, c); err != nil {
				return
			}
		}
		if warning := clustervolume.TopologyWarning(v, maps.Values(nodes)); warning != "" {
			env.Notef("warning: volume %s: %s", v.Spec.Annotations.Name, warning)
		}
	}
}
