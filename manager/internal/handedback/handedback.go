// Package handedback has the rule for a cluster whose state was handed back to Docker: it takes no more writes, since they would be lost.
package handedback

import (
	"holdfast/api"
	"holdfast/errkind"
	"holdfast/manager/state"
)

// Is reports whether a cluster's state is Docker's now. c may be nil.
func Is(c *api.Cluster) bool { return c.GetHandBack().GetIndex() != 0 }

// Refusal returns the error of a call that such a cluster cannot serve.
func Refusal() error {
	return errkind.New(errkind.Refused, "this cluster was handed back to Docker").
		WithHint("use docker on one of the swarm's managers; if they have no leader, finish with: ctl cluster hand-back, " +
			"or return to Holdfast: ctl cluster hand-back --abort")
}

// Admit is the value for store.Options.Admit. The only write that it admits after a hand-back is the one that aborts it.
func Admit(before *api.Cluster, changes []state.Change) error {
	if !Is(before) {
		return nil
	}
	for _, change := range changes {
		if c, ok := change.New.(*api.Cluster); ok && c.HandBack == nil {
			return nil
		}
	}
	return Refusal()
}
