package store

import (
	"holdfast/api"
	"holdfast/errkind"
)

// HandedBack reports whether a cluster's state is Docker's now. Then the store takes no write, since that would be lost. c may be nil.
func HandedBack(c *api.Cluster) bool { return c.GetHandBack().GetIndex() != 0 }

// ErrHandedBack returns the error of a write after that.
func ErrHandedBack() error {
	return errkind.New(errkind.Refused, "this cluster was handed back to Docker").
		WithHint("use docker on one of the swarm's managers; if they have no leader, finish with: ctl cluster hand-back")
}
