package controlapi

import (
	"slices"
	"sync/atomic"

	"holdfast/api"
	"holdfast/manager/state/store"
)

type serviceStatus = api.ListServiceStatusesResponse_ServiceStatus

// lastCounts remembers the last reply of ListServiceStatuses, because dashboards repeat their request. It ignores requests for notes,
// which also depend on the time.
type lastCounts struct {
	last atomic.Pointer[countsAt]
}

type countsAt struct {
	revision uint64
	statuses []serviceStatus
}

// get returns copies of the statuses that still hold, in the order of the request. The others are nil.
func (l *lastCounts) get(tx store.ReadTx, req *api.ListServiceStatusesRequest) []*serviceStatus {
	known, last := make([]*serviceStatus, len(req.Services)), l.last.Load()
	if req.Notes || last == nil {
		return known
	}
	changed, ok := changedSince(tx, last.revision)
	if !ok {
		return known
	}

	copies := slices.Clone(last.statuses)
	for i := range min(len(copies), len(known)) {
		if id := req.Services[i]; copies[i].ServiceID == id && !changed[id] {
			known[i] = &copies[i]
		}
	}
	return known
}

// changedSince returns the IDs of the services whose counts may have changed after a revision. ok is false if that can be any of them.
func changedSince(tx store.ReadTx, revision uint64) (ids map[string]bool, ok bool) {
	const fewBytes = 128 << 10 // with more changes, counting is faster than reading them
	if revision == tx.Revision() {
		return nil, true
	}
	log, hasLog := store.LogOf(tx)
	if !hasLog || log.Check(revision) != nil || !log.IsSmallAfter(revision, fewBytes) {
		return nil, false
	}

	ids = map[string]bool{}
	for r := range log.Between(revision, tx.Revision()) {
		for _, c := range r.Changes {
			switch o := c.Object().(type) {
			case *api.Service:
				ids[o.ID] = true
			case *api.Task:
				old, _ := c.Old.(*api.Task)
				ids[o.ServiceID], ids[old.GetServiceID()] = true, true
			case *api.Node:
				return nil, false
			}
		}
	}
	return ids, true
}

func (l *lastCounts) put(tx store.ReadTx, req *api.ListServiceStatusesRequest, resp *api.ListServiceStatusesResponse) {
	if req.Notes {
		return
	}

	now := &countsAt{tx.Revision(), make([]serviceStatus, len(resp.Statuses))}
	for i, s := range resp.Statuses {
		now.statuses[i] = *s
	}
	l.last.Store(now)
}
