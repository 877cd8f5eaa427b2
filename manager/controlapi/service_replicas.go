package controlapi

import (
	"sync/atomic"

	"holdfast/internal/model/orchestration/progress"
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

// of returns the counts of the services that exist, and whose status is not known.
func (r *replicaCounts) of(tx store.ReadTx, ids []string, known []*serviceStatus) map[string]replicaCount {
	var last map[string]replicaCount
	if kept := r.last.Load(); kept != nil {
		last = *kept
	}
	now, isPartial := map[string]replicaCount{}, false
	for i, id := range ids {
		if known[i] != nil {
			isPartial = true
			continue
		}

		version := store.Services.Version(tx, id)
		switch {
		case version == 0:
		case last[id].version == version:
			now[id] = last[id]
		default:
			s := store.Services.Get(tx, id)
			count := replicaCount{version: version, replicated: s.JobStatus == nil && s.Spec.GetReplicated() != nil}
			if !progress.IsStopped(s) {
				count.replicas = s.Spec.GetReplicated().GetReplicas()
			}
			now[id] = count
		}
	}

	if !isPartial {
		r.last.Store(&now)
	}
	return now
}
