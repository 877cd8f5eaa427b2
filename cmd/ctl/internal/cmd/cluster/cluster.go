// Package cluster holds the commands that manage the cluster as a whole: ctl cluster.
package cluster

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
)

// New returns the command "cluster" with its subcommands.
func New(env *command.Env) *cobra.Command {
	return usage.Group("cluster", "Manage the cluster",
		command.WithoutOutput(newCA(env), "ctl cluster inspect"), command.WithoutJSON(newClientCert(env)),
		command.WithoutOutput(newUnlock(env), ""), command.WithoutJSON(newUnlockKey(env)),
		newCompact(env), newInspect(env), newSnapshot(env), newStatus(env), newToken(env), newUpdate(env),
		command.WithoutOutput(newHandBack(env), ""), newSupport(env), past.NewHistory(env, kinds.Cluster()), past.NewDiff(env, kinds.Cluster()))
}

// update changes the settings and replaces keys. Both change and rotation may be nil.
func update(ctx context.Context, c *client.Client, change func(*api.ClusterSpec), rotation *api.KeyRotation) (*api.Cluster, error) {
	return command.Retry(func() (*api.Cluster, error) {
		found, err := find(ctx, c)
		if err != nil {
			return nil, err
		}
		spec := found.Spec.Copy()
		if change != nil {
			change(spec)
		}
		r, err := c.Control().UpdateCluster(ctx, &api.UpdateClusterRequest{
			ClusterID: found.ID, ClusterVersion: found.Meta.Version.Copy(), Spec: spec, Rotation: rotation,
		})
		return r.GetCluster(), err
	})
}

// find returns the cluster object. There is only one.
func find(ctx context.Context, c *client.Client) (*api.Cluster, error) {
	for o, err := range command.Find(ctx, c, kinds.Cluster(), &holdfast.ListRequest{}) {
		cluster, _ := o.(*api.Cluster)
		if hasOnlyFormat := err == nil && cluster.Meta.Version.Index == 0 && cluster.Spec.Size() == 0; hasOnlyFormat {
			return nil, errkind.New(errkind.NotAllowed, "the certificate of %s lacks the right to read the cluster's settings", c.User())
		}
		return cluster, err
	}
	return nil, errkind.New(errkind.NotFound, "not found").On("cluster", "")
}
