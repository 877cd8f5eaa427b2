package peers

import (
	"holdfast/api"
	"holdfast/internal/model/clusterstate"
	"holdfast/manager/state"
)

// AdmitUnlessHandedBack is the value for store.Options.Admit. After a hand-back, it admits only the write that aborts it.
func AdmitUnlessHandedBack(before *api.Cluster, changes []state.Change) error {
	if !clusterstate.IsHandedBack(before) {
		return nil
	}
	for _, change := range changes {
		if c, ok := change.New.(*api.Cluster); ok && c.HandBack == nil {
			return nil
		}
	}
	return clusterstate.ErrHandedBack()
}
