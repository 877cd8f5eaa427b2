package verdict

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/servicespec"
)

// The functions here choose the version to which a rollback returns, and say why they skip the newer ones. They get the versions of a
// service with their outcomes, the newest first.

// Choice is where a rollback goes.
type Choice struct {
	Target  *holdfast.Version // nil if no version is a place to return to
	Skipped []Skip            // the newest first
	// Caveat is what speaks against the target, in words that complete "version 2 …". It is usually empty.
	Caveat string
}

// Skip is a version that is newer than the target of a rollback.
type Skip struct {
	Number uint64
	Reason string // completes "version 3 …"
}

// Warnings returns what the user of a rollback must know about the choice.
func (c Choice) Warnings(service string) (all []string) {
	for _, skip := range c.Skipped {
		const text = "service %s: the rollback skips version %d, which %s; to deploy that version: ctl service rollback %[1]s --to %[2]d"
		all = append(all, fmt.Sprintf(text, service, skip.Number, skip.Reason))
	}
	if c.Caveat != "" {
		all = append(all, fmt.Sprintf("service %s: version %d %s", service, c.Target.Number, c.Caveat))
	}
	return all
}

// PlainRollback chooses the target of a rollback that names no version: the newest earlier one that is stable or has served. If the last
// change has replaced no task, it only takes that back. If no version has worked, the newest one that has not failed takes its place.
func PlainRollback(s *api.Service, versions []*holdfast.Version) Choice {
	h := history{service: s, versions: versions, forgivesCrashes: true}
	untried := -1

	for i, v := range versions {
		earlier := v.Object.GetService()
		switch {
		case servicespec.SameButForReplicas(&earlier.Spec, &s.Spec), h.objection(i) != "":
		case isStable(v), h.hasServed(v), h.awaitsItsFirstRun(i):
			return h.choose(i)
		case untried >= 0:
		case servicespec.SameTasksAndPorts(&earlier.Spec, &s.Spec):
			return h.choose(i)
		default:
			untried = i
		}
	}
	return h.choose(untried)
}

// LastStable chooses the newest stable version, which may be the current one.
func LastStable(s *api.Service, versions []*holdfast.Version) Choice {
	h := history{service: s, versions: versions}
	for i, v := range versions {
		if isStable(v) && h.unfitTwin(i, sharesItsFault) == nil && !IsUnfit(v.Outcome) {
			return h.choose(i)
		}
	}
	return h.choose(-1)
}

// AutomaticRollback returns the newest stable version with other tasks than the present ones, or nil. It may differ from a failed one only
// by a restart, because its old tasks may still be serving. It goes back no further than to a version that has served: see HasServed.
func AutomaticRollback(s *api.Service, versions []*holdfast.Version) *holdfast.Version {
	h := history{service: s, versions: versions}
	for i, v := range versions {
		isOther := !hasSameTasks(v, &s.Spec)
		isFit := !IsUnfit(v.Outcome) && h.unfitTwin(i, hasSameTasks) == nil

		switch {
		case isOther && (h.hasServed(v) || (isFit && isStable(v))):
			return v
		case h.hasServed(v):
			return nil
		}
	}
	return nil
}

// OfAutomaticRollback explains the automatic rollback that has made the first of some versions. The choice has no target if that is no
// longer kept.
func OfAutomaticRollback(s *api.Service, versions []*holdfast.Version) Choice {
	if len(versions) < 2 {
		return Choice{}
	}

	failed := *s
	failed.Spec, failed.UpdateStatus = versions[1].Object.GetService().Spec, nil
	h := history{service: &failed, versions: versions[1:]}

	isTarget := func(v *holdfast.Version) bool { return v.Number == versions[0].Outcome.GetRollbackTo() }
	return h.choose(slices.IndexFunc(h.versions, isTarget))
}

// NeedsNamedTarget reports whether a rollback must name its version, because the last change other than a scaling was an automatic rollback
// or an abort. Scripts run "update || rollback", and an autoscaler may act between the two. wasAborted is true for an abort.
func NeedsNamedTarget(s *api.Service, versions []*holdfast.Version) (needs, wasAborted bool) {
	if progress.WasTakenBack(s) {
		return true, s.PreviousSpecAborted
	}

	for i := 0; i+1 < len(versions); i++ {
		v, before := versions[i], versions[i+1]
		if v.Outcome.GetRollback() {
			isAutomatic := v.Object.GetService().Meta.SpecActor == managers
			wasAborted = before.Outcome.GetAborted() && !isAutomatic
			return i > 0 && (isAutomatic || wasAborted), wasAborted
		}
		if !servicespec.OnlyScales(specOfVersion(before), specOfVersion(v)) {
			break
		}
	}
	return false, false
}

// managers is the actor of the changes that the managers make by themselves.
const managers = "manager"

// history has the versions of a service, the newest first.
type history struct {
	service  *api.Service
	versions []*holdfast.Version
	// forgivesCrashes makes a version that has served a target, even if its tasks have crashed since.
	forgivesCrashes bool
}

// choose returns the choice of the version at an index. For -1, all versions are skipped.
func (h history) choose(target int) (c Choice) {
	newer := h.versions
	if target >= 0 {
		c.Target, c.Caveat, newer = h.versions[target], h.caveat(target), h.versions[:target]
	}

	// A scaling is no other version to its user, so only the newest of each spec is named.
	named := []*api.ServiceSpec{&h.service.Spec}
	for i, v := range newer {
		isNamed := func(spec *api.ServiceSpec) bool { return servicespec.SameButForReplicas(spec, specOfVersion(v)) }
		if v.Number == 0 || slices.ContainsFunc(named, isNamed) {
			continue
		}

		reason := h.objection(i)
		if reason == "" {
			reason = "was replaced before its tasks had stayed up"
		}
		c.Skipped, named = append(c.Skipped, Skip{v.Number, reason}), append(named, specOfVersion(v))
	}
	return c
}

// objection returns why the version at an index is no place to return to, or "".
func (h history) objection(i int) string {
	v, s := h.versions[i], h.service
	state := s.UpdateStatus.GetState()
	isUpdating := state == api.UpdateStatus_UPDATING || state == api.UpdateStatus_PAUSED

	if IsUnfit(v.Outcome) && !h.isForgiven(i, v) {
		return fault(v.Outcome)
	}
	if twin := h.unfitTwin(i, sharesItsFault); twin != nil {
		return fmt.Sprintf("has the same tasks as version %d, which %s", twin.Number, fault(twin.Outcome))
	}
	if isUpdating && revisionOf(v) > s.PreviousSpecVersion.GetIndex() { // the whole update is taken back
		return "is part of the unfinished update"
	}
	if h.wasTakenBack(i) && !isStable(v) && h.hasOutcomes() {
		return "was rolled back before its tasks had stayed up"
	}
	return ""
}

// caveat returns the value for Choice.Caveat.
func (h history) caveat(target int) string {
	v := h.versions[target]
	sharesFailure := func(later *holdfast.Version) bool { return hasFailed(later) && sharesItsFault(later, specOfVersion(v)) }

	switch {
	case h.hasServed(v) && (hasFailed(v) || slices.ContainsFunc(h.versions[1:max(target, 1)], sharesFailure)):
		return "had served for at least a minute, but its tasks have crashed since"
	case h.wasTakenBack(target) && !isStable(v):
		return "was rolled back before, and is deployed again"
	}
	return ""
}

// unfitTwin returns a later version that is unfit, and is like the one at an index. An outcome belongs to the tasks, and the newest one
// counts, whatever the outcome of the earlier version was.
func (h history) unfitTwin(i int, isLike func(*holdfast.Version, *api.ServiceSpec) bool) *holdfast.Version {
	for _, later := range h.versions[:i] {
		if IsUnfit(later.Outcome) && isLike(later, specOfVersion(h.versions[i])) && !h.isForgiven(i, later) {
			return later
		}
	}
	return nil
}

// isForgiven reports whether the outcome of an unfit version does not count against the version at an index. That version has served, so
// later crashes probably have an external cause. They do count while they go on, and if somebody has left the version because of them.
func (h history) isForgiven(i int, unfit *holdfast.Version) bool {
	isCurrent := revisionOf(unfit) == h.service.Meta.SpecVersion.Index
	hasOnlyFailed := hasFailed(unfit) && !unfit.Outcome.NeverPromoted && !unfit.Outcome.AwaitsPromotion
	return h.forgivesCrashes && h.hasServed(h.versions[i]) && hasOnlyFailed && !isCurrent && !h.wasTakenBack(i)
}

func (h history) hasServed(v *holdfast.Version) bool {
	return slices.ContainsFunc(h.service.VersionRecords, func(r *api.VersionRecord) bool { return r.Served && r.Revision == revisionOf(v) })
}

// wasTakenBack reports whether a later rollback has returned to other tasks from before the version at an index.
func (h history) wasTakenBack(i int) bool {
	v := h.versions[i]
	return slices.ContainsFunc(h.versions[:i], func(later *holdfast.Version) bool {
		return later.Outcome.GetRollback() && later.Outcome.RollbackTo < v.Number && !hasSameTasks(later, specOfVersion(v))
	})
}

// hasOutcomes reports whether any version has been stable or has failed. Without controllers or engines, none ever does. It then says
// nothing against a version that it was never stable.
func (h history) hasOutcomes() bool {
	return slices.ContainsFunc(h.versions, func(v *holdfast.Version) bool { return v.Outcome.GetResult() != api.VersionRecord_UNKNOWN })
}

// awaitsItsFirstRun reports whether the version at an index is of a scheduled job, and has no outcome only because no run was due.
func (h history) awaitsItsFirstRun(i int) bool {
	spec := specOfVersion(h.versions[i])
	if spec.Schedule == nil || i == 0 {
		return false
	}

	// A new label or schedule makes a version without an outcome, but the tasks may have run before. A run may also outlast its version.
	first := i
	for first+1 < len(h.versions) && hasSameTasks(h.versions[first+1], spec) && !isStable(h.versions[first+1]) {
		first++
	}
	from, until := changedAt(h.versions[first].Object.GetService()), changedAt(h.versions[i-1].Object.GetService())
	isItsFailure := func(run *api.JobRun) bool {
		return run.Outcome == api.JobRun_FAILED && !timeOf(run.StartedAt).Before(from) && timeOf(run.StartedAt).Before(until)
	}
	return !slices.ContainsFunc(h.versions[i:first+1], hasFailed) && !slices.ContainsFunc(h.service.JobRuns, isItsFailure)
}

func specOfVersion(v *holdfast.Version) *api.ServiceSpec { return &v.Object.GetService().Spec }

func revisionOf(v *holdfast.Version) uint64 { return v.Object.GetService().Meta.SpecVersion.Index }

func isStable(v *holdfast.Version) bool { return v.Outcome.GetResult() == api.VersionRecord_STABLE }

func hasFailed(v *holdfast.Version) bool { return v.Outcome.GetResult() == api.VersionRecord_FAILED }

func hasSameTasks(v *holdfast.Version, spec *api.ServiceSpec) bool {
	return servicespec.SameTasksAndPorts(specOfVersion(v), spec)
}

// IsUnfit reports whether a version has failed, or has canaries that nobody has promoted. o may be nil.
func IsUnfit(o *holdfast.VersionOutcome) bool {
	return o.GetResult() == api.VersionRecord_FAILED || o.GetNeverPromoted() || o.GetAwaitsPromotion()
}

// fault says what is wrong with an unfit version, in words that complete "version 3 …".
func fault(o *holdfast.VersionOutcome) string {
	switch {
	case o.Result == api.VersionRecord_FAILED:
		return "has failed"
	case o.AwaitsPromotion:
		return "has not been promoted"
	}
	return "was never promoted"
}

// sharesItsFault reports whether a spec has the tasks of an unfit version.
func sharesItsFault(unfit *holdfast.Version, spec *api.ServiceSpec) bool {
	other := *specOfVersion(unfit)
	// Restarting the tasks cures no failure. But a restart that waits for its promotion says nothing against the tasks before it.
	if hasFailed(unfit) {
		other.Task.ForceUpdate = spec.Task.ForceUpdate
	}
	return servicespec.SameTasksAndPorts(&other, spec)
}

// CanariesAborted is why a release has not succeeded after a user has aborted the sound canaries of one of its services.
const CanariesAborted = "its canaries were aborted"

// HasOnlyAborts reports whether a release has failed only because a user has aborted its canaries.
func HasOnlyAborts(r *holdfast.Release) bool {
	isFault := func(part string) bool { return !strings.HasSuffix(part, ": "+CanariesAborted) }
	return !slices.ContainsFunc(strings.Split(r.GetFailure(), "; "), isFault)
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
