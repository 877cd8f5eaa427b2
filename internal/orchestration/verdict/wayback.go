package verdict

import (
	"iter"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/servicespec"
)

// The functions here choose the version to which a rollback returns, or nil. They get the versions of a service with their outcomes, the
// newest first.

// PlainRollback returns the target of a rollback that names no version: the newest earlier stable one. If the last change has replaced no
// task, it only takes that back. If no version is stable, the newest one that has not failed takes its place.
func PlainRollback(s *api.Service, versions []*holdfast.Version) *holdfast.Version {
	state := s.UpdateStatus.GetState()
	isUpdating := state == api.UpdateStatus_UPDATING || state == api.UpdateStatus_PAUSED

	var untried *holdfast.Version
	for v := range fit(versions, sharesItsFault) {
		earlier := v.Object.GetService()
		switch {
		case isUpdating && earlier.Meta.SpecVersion.Index > s.PreviousSpecVersion.GetIndex(): // the whole update is taken back
		case servicespec.SameButForReplicas(&earlier.Spec, &s.Spec):
		case isStable(v), untried == nil && servicespec.SameTasksAndPorts(&earlier.Spec, &s.Spec):
			return v
		case untried == nil:
			untried = v
		}
	}
	return untried
}

// AutomaticRollback returns the newest stable version with other tasks than the present ones. It may differ from a failed one only by a
// restart, because its old tasks may still be serving. It goes back no further than to a version that has served: see HasServed.
func AutomaticRollback(s *api.Service, versions []*holdfast.Version) *holdfast.Version {
	var served *holdfast.Version
	for i, v := range versions {
		isItsRecord := func(r *api.VersionRecord) bool {
			return r.Served && r.Revision == v.Object.GetService().Meta.SpecVersion.Index
		}
		if slices.ContainsFunc(s.VersionRecords, isItsRecord) {
			served, versions = v, versions[:i]
			break
		}
	}

	for v := range fit(versions, hasSameTasks) {
		if isStable(v) && !hasSameTasks(v, &s.Spec) {
			return v
		}
	}
	if served == nil || hasSameTasks(served, &s.Spec) {
		return nil
	}
	return served
}

// LastStable returns the newest stable version, which may be the current one.
func LastStable(versions []*holdfast.Version) *holdfast.Version {
	for v := range fit(versions, sharesItsFault) {
		if isStable(v) {
			return v
		}
	}
	return nil
}

func isStable(v *holdfast.Version) bool { return v.Outcome.GetResult() == api.VersionRecord_STABLE }

func hasSameTasks(v *holdfast.Version, spec *api.ServiceSpec) bool {
	return servicespec.SameTasksAndPorts(&v.Object.GetService().Spec, spec)
}

// fit yields the versions that are a place to return to. An outcome belongs to the tasks, and the newest one counts. So a version is left
// out if it is like a later one that has failed, was aborted, or waits for its promotion, whatever its own outcome was.
func fit(versions []*holdfast.Version, isLike func(*holdfast.Version, *api.ServiceSpec) bool) iter.Seq[*holdfast.Version] {
	return func(yield func(*holdfast.Version) bool) {
		var unfit []*holdfast.Version
		for _, v := range versions {
			spec := &v.Object.GetService().Spec
			switch {
			case IsUnfit(v.Outcome):
				unfit = append(unfit, v)
			case slices.ContainsFunc(unfit, func(later *holdfast.Version) bool { return isLike(later, spec) }):
			case !yield(v):
				return
			}
		}
	}
}

// IsUnfit reports whether a version has failed, or has canaries that nobody has promoted. o may be nil.
func IsUnfit(o *holdfast.VersionOutcome) bool {
	return o.GetResult() == api.VersionRecord_FAILED || o.GetNeverPromoted() || o.GetAwaitsPromotion()
}

// sharesItsFault reports whether a spec has the tasks of an unfit version.
func sharesItsFault(unfit *holdfast.Version, spec *api.ServiceSpec) bool {
	other := unfit.Object.GetService().Spec
	// Restarting the tasks cures no failure. But a restart that waits for its promotion says nothing against the tasks before it.
	if unfit.Outcome.Result == api.VersionRecord_FAILED {
		other.Task.ForceUpdate = spec.Task.ForceUpdate
	}
	return servicespec.SameTasksAndPorts(&other, spec)
}

// Promotion returns the words for a version or a release that was never promoted, or "".
func Promotion(neverPromoted, aborted bool) string {
	switch {
	case aborted:
		return "aborted"
	case neverPromoted:
		return "never promoted"
	}
	return ""
}
