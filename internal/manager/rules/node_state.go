package rules

import (
	"slices"

	"holdfast/api"
	"holdfast/internal/wire/clusterformat"
	"holdfast/manager/state/store"
)

// MaxOutages is how many outages a node remembers.
const MaxOutages = 20

// NoteNodeState records in n, which may be a shallow copy, that its state is no longer that of an earlier status. An outage is stored in
// the node because the change log may be compacted before anybody looks at it.
func NoteNodeState(tx *store.Tx, before api.NodeStatus, n *api.Node) {
	if n.Status.State == before.State {
		return
	}
	recordsOutages := store.FormatOf(tx) >= clusterformat.Outages
	now := store.Timestamp(tx.Now())

	// A manager is down for a moment while it joins, which is no outage. And a leader with an older format would not keep the time of a
	// manager's state up to date.
	isJoining := before.State == api.NodeStatus_UNKNOWN && n.Status.State == api.NodeStatus_DOWN
	if n.ManagerStatus == nil || (recordsOutages && !isJoining) {
		n.Status.Since = now
	}

	if before.State == api.NodeStatus_DOWN && before.Since != nil && recordsOutages {
		kept := n.Outages[max(0, len(n.Outages)-MaxOutages+1):]
		n.Outages = append(slices.Clone(kept), &api.Outage{Since: before.Since, Until: now, Reason: before.Message})
	}
}
