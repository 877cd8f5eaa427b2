package verdict

import (
	"iter"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/servicespec"
)

// Earlier yields the versions of a service that are a place to return to, the newest first. The versions must be in that order, and have
// their outcomes. The current one may be among the result.
//
// An outcome belongs to the tasks, and the newest one counts. So a version is left out if the same tasks have failed later, were aborted,
// or wait for their promotion, whatever its own outcome was.
func Earlier(versions []*holdfast.Version) iter.Seq[*holdfast.Version] {
	return func(yield func(*holdfast.Version) bool) {
		var unfit []*holdfast.Version
		for _, v := range versions {
			spec := &v.Object.GetService().Spec
			switch {
			case IsUnfit(v.Outcome):
				unfit = append(unfit, v)
			case slices.ContainsFunc(unfit, func(later *holdfast.Version) bool { return sharesItsFault(later, spec) }):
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
