package client

import (
	"context"

	"holdfast/api/holdfast"
	"holdfast/internal/wire"
	"holdfast/internal/wire/clusterformat"
)

// checkFormat refuses a request with a setting that the cluster's format does not have. A leader that is not upgraded yet would accept the
// request, and ignore the setting. The format only rises, so the client asks for it only until it has seen one that is high enough.
func (c *Client) checkFormat(ctx context.Context, request any) error {
	if clusterformat.CheckRequest(c.format.Load(), request) == nil {
		return nil
	}

	ctx = withFreshness(ctx, wire.Freshness{Mode: wire.Linearizable}) // the caller's context may ask for reads of the past
	for o, err := range c.List(ctx, holdfast.Kind_KIND_CLUSTER, holdfast.Selector{}) {
		if err != nil {
			return err
		}
		format := max(1, o.GetCluster().GetFormat())
		c.format.Store(format)
		return clusterformat.CheckRequest(format, request)
	}
	return nil // a store without a cluster object has no other managers to wait for
}
