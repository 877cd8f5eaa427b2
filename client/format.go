package client

import (
	"context"

	"holdfast/api/holdfast"
	"holdfast/errkind"
)

// resourceFormat is the first cluster format whose managers all know resource_kind and start_name in requests.
const resourceFormat = 3

// CheckResourceFormat fails with errkind.Refused if the cluster may have managers that cannot look up resources by kind and name. Such
// managers ignore resource_kind and start_name in requests, and may answer with other resources.
func (c *Client) CheckResourceFormat(ctx context.Context) error {
	for o, err := range c.List(ctx, holdfast.Kind_KIND_CLUSTER, holdfast.Selector{}) {
		if err != nil {
			return err
		}
		if format := max(1, o.GetCluster().GetFormat()); format < resourceFormat {
			return errkind.New(errkind.Refused,
				"resources with JSON values need cluster format %d, but the cluster uses format %d", resourceFormat, format).
				WithHint("upgrade all managers, then run ctl cluster update --hold-format=false")
		}
	}
	return nil
}
