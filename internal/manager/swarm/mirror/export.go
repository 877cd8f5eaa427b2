package mirror

import (
	"holdfast/api"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/swarm/follow"
	"holdfast/internal/manager/swarm/follow/swarmdir"
	"holdfast/manager/state/store"
)

// CheckExport converts a follower's state as export-swarm does, and returns why that fails. It does nothing for other clusters.
func CheckExport(tx store.ReadTx) error {
	if rules.Follows(tx) == "" {
		return nil
	}
	s := &api.StoreSnapshot{}
	for _, t := range store.Tables() {
		for o := range t.After(tx, "") {
			follow.Export(s, t.Describe().Copy(o))
		}
	}
	return swarmdir.Check(s)
}
