package reconcile

import (
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// overtaking keeps Service.RolledOut true when an update begins before the previous one has completed.
//
// The previous update may already have replaced all tasks. Its spec gets no verdict then, but can serve for as long as the new update is
// held. An added slot must get that spec, and not an older one that runs nowhere and may no longer fit the data.
type overtaking struct {
	service *api.Service
	rollout *rollout
	monitor time.Duration
	cluster Cluster
	clock   clock
}

// decide returns the transition that records the spec of an overtaken update, once that has worked. Otherwise it is nil.
func (o overtaking) decide(slots []*slot) *transition {
	r := o.rollout
	goesForward := r.before != nil && !r.rollback && !r.returns
	if !goesForward {
		return nil
	}

	t := o.soleEarlierSpec(slots)
	if t == nil || o.isDoubtful(t, slots) || !o.cluster.CanStillRun(o.service.ID, &t.Spec, t.Endpoint.GetSpec()) {
		return nil
	}
	return &transition{status: r.status, rolledOut: rolledOutBy(t)}
}

// soleEarlierSpec returns one of the outdated tasks, if they all have stayed up with the same spec, and that is not the recorded one.
func (o overtaking) soleEarlierSpec(slots []*slot) (found *draft) {
	for _, s := range slots {
		for _, t := range s.tasks {
			if s.frozen || !t.outdated {
				continue
			}

			differs := found != nil && !sameWorkAndPorts(t, found)
			if differs || hasSpec(t, o.rollout.before) || !o.hasStayedUp(t) {
				return nil
			}
			found = t
		}
	}
	return found
}

func (o overtaking) hasStayedUp(t *draft) bool {
	end := store.Time(t.RunningAt).Add(o.monitor)
	return t.runs() && t.SlotState.Crashes == 0 && o.clock.outlasted(t, o.monitor) && o.clock.isConfirmed(t, end)
}

// isDoubtful reports whether the spec of a task may have failed or awaited a promotion. A scaling gives the same tasks another version,
// so all later versions count.
func (o overtaking) isDoubtful(t *draft, slots []*slot) bool {
	speaksAgainst := func(r *api.VersionRecord) bool {
		return r.Revision >= t.SpecVersion.GetIndex() && (r.NeverPromoted || r.Outcome == api.VersionRecord_FAILED)
	}
	hasFailed := func(other *draft) bool { return task.Failed(other.Task) && servicespec.SameWork(&other.Spec, &t.Spec) }

	return slices.ContainsFunc(o.service.VersionRecords, speaksAgainst) ||
		slices.ContainsFunc(slots, func(s *slot) bool { return slices.ContainsFunc(s.tasks, hasFailed) })
}

func sameWorkAndPorts(a, b *draft) bool {
	return servicespec.SameWork(&a.Spec, &b.Spec) && servicespec.SamePorts(a.Endpoint.GetSpec(), b.Endpoint.GetSpec())
}
