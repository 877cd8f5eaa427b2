package controlapi

import (
	"slices"
	"sync/atomic"

	"holdfast/api"
	"holdfast/manager/state/store"
)

type serviceStatus = api.ListServiceStatusesResponse_ServiceStatus

// lastCounts remembers the last reply of ListServiceStatuses until the next write, because dashboards repeat their request. It ignores
// requests for notes, which also depend on the time.
type lastCounts struct {
	last atomic.Pointer[countsAt]
}

type countsAt struct {
	revision uint64
	statuses []serviceStatus
}

// get returns a copy of the reply, or nil if it is not known.
func (l *lastCounts) get(tx store.ReadTx, req *api.ListServiceStatusesRequest) *api.ListServiceStatusesResponse {
	last := l.last.Load()
	if req.Notes || last == nil || last.revision != tx.Revision() {
		return nil
	}
	if !slices.EqualFunc(last.statuses, req.Services, func(s serviceStatus, id string) bool { return s.ServiceID == id }) {
		return nil
	}

	copies := slices.Clone(last.statuses)
	resp := &api.ListServiceStatusesResponse{Statuses: make([]*serviceStatus, len(copies))}
	for i := range copies {
		resp.Statuses[i] = &copies[i]
	}
	return resp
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
