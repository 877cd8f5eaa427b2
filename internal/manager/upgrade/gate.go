package upgrade

import (
	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/wire/clusterformat"
	"holdfast/manager/state"
)

// IsAwaited reports whether a cluster must be migrated before this build can run it. c may be nil.
func IsAwaited(c *api.Cluster) bool { return c != nil && c.Format < clusterformat.Oldest }

// Admit refuses the changes of a transaction while a cluster awaits its upgrade. It lets the release of a hold pass, and transactions that
// have called store.Tx.PrecedeUpgrade. c may be nil. mayHandOver is the opposite of Task.KeepsLeadership.
func Admit(c *api.Cluster, r state.Request, changes []state.Change, mayHandOver bool) error {
	if !IsAwaited(c) || r.PrecedesUpgrade || releasesHold(changes) {
		return nil
	}

	const waits = "the cluster accepts no writes until its data is migrated from format %d, "
	if c.Spec.HoldFormat {
		kind := errkind.Refused
		if mayHandOver { // a member of the earlier release may lead in a moment
			kind = errkind.NoLeader
		}
		return errkind.New(kind, waits+"which --hold-format prevents", max(1, c.Format)).
			WithHint("to migrate it, which rules out a downgrade: ctl cluster update --hold-format=false")
	}

	// This usually ends within seconds, with the migration or with another leader. Clients repeat a write after this kind of error.
	return errkind.New(errkind.NoLeader, waits+"which waits until every reachable manager is upgraded", max(1, c.Format)).
		WithHint("try again; if this lasts, upgrade or stop the managers for which ctl member ls shows an earlier version")
}

// releasesHold reports whether a transaction changes only the cluster object, and releases its hold.
func releasesHold(changes []state.Change) bool {
	if len(changes) != 1 {
		return false
	}
	old, _ := changes[0].Old.(*api.Cluster)
	next, _ := changes[0].New.(*api.Cluster)
	return old.GetSpec().HoldFormat && next != nil && !next.Spec.HoldFormat
}
