package clusterstate

import (
	"holdfast/api"
	"holdfast/errkind"
)

// IsHandedBack reports whether a cluster's state is Docker's now. It then takes no more writes, since they would be lost. c may be nil.
func IsHandedBack(c *api.Cluster) bool { return c.GetHandBack().GetIndex() != 0 }

// ErrHandedBack returns the error of a call that such a cluster cannot serve.
func ErrHandedBack() error {
	return errkind.New(errkind.Refused, "this cluster was handed back to Docker").
		WithHint("use docker on one of the swarm's managers; if they have no leader, finish with: ctl cluster hand-back, " +
			"or return to Holdfast: ctl cluster hand-back --abort")
}
