package versionrecord

import (
	"time"

	"holdfast/api"
	"holdfast/internal/manager/rules/allocator"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/orchestration/verdict"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// maxSample is the number of slots from which a verdict is derived outside an update. That happens inside a transaction, so the cost must
// not grow with the service. The tasks come in the order of their random IDs.
const maxSample = 200

// VerdictOf returns the verdict of a service's present spec.
func VerdictOf(tx store.ReadTx, s *api.Service, now time.Time) *api.Verdict {
	if s.Verdict != nil && allocator.Enabled(tx) {
		return s.Verdict
	}

	v, _ := verdict.Judge(s, Evidence(tx, s, now))
	return v
}

// FinalVerdict returns the verdict of a spec that is about to be replaced. The docker CLI has a clock of its own for the monitor period, so
// its user's next change can arrive just before the reconciler's verdict. A rollback of that change must not skip this spec.
//
// Like the reconciler, a write transaction believes only what the engines have confirmed.
func FinalVerdict(tx store.ReadTx, s *api.Service, now time.Time) *api.Verdict {
	if s.Verdict.GetState() != api.Verdict_TRYING {
		return VerdictOf(tx, s, now)
	}

	e := Evidence(tx, s, now)
	if write, ok := tx.(*store.Tx); ok {
		e.IsConfirmed = func(t *api.Task) bool {
			until := write.Confirmed(t.NodeID)
			return !until.IsZero() && !until.Before(verdict.ConfirmationDue(s, t, e.Node(t.NodeID)))
		}
	}

	v, _ := verdict.Judge(s, e)
	return v
}

// IsStable reports whether a spec that is about to be replaced has worked.
func IsStable(tx *store.Tx, s *api.Service) bool {
	return FinalVerdict(tx, s, tx.Now()).State == api.Verdict_STABLE
}

// Evidence returns what the store knows about the tasks of a service.
func Evidence(tx store.ReadTx, s *api.Service, now time.Time) verdict.Evidence {
	e := verdict.Evidence{Node: func(id string) *api.Node { return store.Nodes.Get(tx, id) }, Now: now}
	tasks, _ := store.Tasks.Find(tx, store.ByServiceID(s.ID)) // the table has this index

	slots := 0
	for t := range tasks {
		if task.Current(t) {
			slots++
		}
		if slots > maxSample && !progress.IsUnfinished(s.UpdateStatus) {
			break
		}
		e.Tasks = append(e.Tasks, t)
	}
	return e
}

// OpenVerdict gives s the verdict with which it replaces old, which is nil for a new service. Other tasks get a new verdict, and so do the
// same tasks if their failed update is tried again. A label or a scaling copies the verdict, which only the reconciler moves on.
func OpenVerdict(tx *store.Tx, old, s *api.Service) {
	isResumed := progress.HasFailed(old.GetUpdateStatus()) && progress.IsUnfinished(s.UpdateStatus) && !progress.IsPaused(s.UpdateStatus)
	if old != nil && !isResumed && s.Spec.Equal(&old.Spec) {
		return
	}

	switch {
	case store.Verbatim(tx), servicespec.IsJob(&s.Spec), !allocator.Enabled(tx):
		s.Verdict = nil
	case old == nil, !servicespec.SameTasksAndPorts(&old.Spec, &s.Spec), isResumed && !IsStable(tx, old):
		s.Verdict = &api.Verdict{State: api.Verdict_TRYING, Since: tx.Revision() + 1}
	default:
		s.Verdict = VerdictOf(tx, old, tx.Now()).Copy()
		s.Verdict.Converged = false
		if isResumed { // another failure counts again
			s.Verdict.Cause = api.Verdict_NONE
		}
	}
}
