package controlapi

import (
	"sync/atomic"

	"holdfast/manager/state/store"
)

// replicaCounts remembers how many replicas the services of the last request want. Decoding them would take most of the next one's time.
type replicaCounts struct {
	last atomic.Pointer[map[string]replicaCount] // by ID
}

type replicaCount struct {
	version    uint64 // of the service; 0 if there is none
	replicated bool   // the mode, in which the indexes have all numbers
	replicas   uint64
}

func (r *replicaCounts) of(tx store.ReadTx, ids []string) map[string]replicaCount {
	var last map[string]replicaCount
	if kept := r.last.Load(); kept != nil {
		last = *kept
	}
	now := make(map[string]replicaCount, len(ids))
	for _, id := range ids {
		version := store.Services.Version(tx, id)
		switch {
		case version == 0:
		case last[id].version == version:
			now[id] = last[id]
		default:
			s := store.Services.Get(tx, id)
			now[id] = replicaCount{version, s.JobStatus == nil && s.Spec.GetReplicated() != nil, s.Spec.GetReplicated().GetReplicas()}
		}
	}
	r.last.Store(&now)
	return now
}
