package store

import (
	"holdfast/api"
	"holdfast/errkind"
	"holdfast/manager/state"
)

// HandedBack reports whether a cluster's state is Docker's now. Then the store takes no write, since that would be lost. c may be nil.
func HandedBack(c *api.Cluster) bool { return c.GetHandBack().GetIndex() != 0 }

// ErrHandedBack returns the error of a write after that.
func ErrHandedBack() error {
	return errkind.New(errkind.Refused, "this cluster was handed back to Docker").
		WithHint("use docker on one of the swarm's managers; if they have no leader, finish with: ctl cluster hand-back, " +
			"or return to Holdfast: ctl cluster hand-back --abort")
}

// abortsHandBack reports whether a transaction ends the hand-back. That is the only write that a cluster takes after one.
func abortsHandBack(changes []state.Change) bool {
	for _, change := range changes {
		if c, ok := change.New.(*api.Cluster); ok && c.HandBack == nil {
			return true
		}
	}
	return false
}
