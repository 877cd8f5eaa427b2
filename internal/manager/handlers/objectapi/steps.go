package objectapi

import (
	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/leader"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// A step is what a user does to a service without changing its spec. It makes no version, so only the change log has its reason.

func isFromUser(r state.Request) bool { return r.Caller != leader.Caller }

// stepOf returns the word for the step that a request has taken with a change, or "".
func stepOf(r state.Request, c state.Change) string {
	old, _ := c.Old.(*api.Service)
	s, _ := c.New.(*api.Service)
	if old == nil || s == nil || old.Meta.Generation != s.Meta.Generation || !isFromUser(r) {
		return ""
	}

	was, is := old.UpdateStatus, s.UpdateStatus
	switch {
	case !progress.IsStopped(old) && progress.IsStopped(s):
		return "stopped"
	case progress.IsStopped(old) && !progress.IsStopped(s):
		return "started"
	case !progress.IsPausedByUser(was) && progress.IsPausedByUser(is):
		return "paused"
	case progress.AwaitsPromotion(was) && is.GetCanary().GetPromoted():
		return "promoted"
	case progress.IsPaused(was) && !progress.IsPaused(is):
		return "resumed"
	case !old.Rebalancing && s.Rebalancing:
		return "rebalanced"
	}
	return ""
}

// stepsBetween returns the steps that a timeline selects after one revision, up to and including another.
func stepsBetween(log store.Log, r *holdfast.HistoryRequest, after, upTo uint64) (all []place) {
	services := store.Services.AnyTable
	for revision := range log.Requested(services, after, upTo, isFromUser) {
		for _, c := range revision.Changes {
			s, _ := c.New.(*api.Service)
			if stepOf(revision.Request, c) == "" || (r.ID != "" && r.ID != s.ID) {
				continue
			}
			if hasTexts(r.Timeline, revision.Request.Caller, revision.Request.Message, s.Spec.Annotations.Name) {
				all = append(all, place{revision: revision.Revision, kind: uint64(holdfast.Kind_KIND_SERVICE), id: s.ID})
			}
		}
	}
	return all
}
