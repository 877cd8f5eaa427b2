package verdict

import (
	"cmp"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/servicespec"
)

// This file decides whether the present spec of a service has worked. The reconciler stores the result in Service.Verdict.
//
//	from          to      when
//	trying        stable  no reachable slot has an older spec, and the new tasks have stayed up
//	trying, held  failed  the update fails, most tasks keep exiting, or a global service loses all its nodes
//	trying        held    and back: the update waits for a promotion, for a user, or for another service
//	failed        trying  the update is resumed
//	failed        stable  all slots have the spec after all, and their tasks have stayed up
//	stable        failed  most tasks keep exiting
//
// No task is no evidence, so a service without tasks keeps its verdict.

// Current returns the stored verdict of a service. If there is none, it derives one. That is so for jobs, after a migration, in a followed
// swarm, and without controllers. A derived verdict may change by itself at the time again, unless that is zero.
func Current(s *api.Service, evidence func() Evidence) (_ *api.Verdict, again time.Time) {
	if s.Verdict != nil {
		return s.Verdict, time.Time{}
	}
	return Judge(s, evidence())
}

// Judge returns the verdict that follows from a service's last one and from some evidence. Unless something else changes first, it holds
// until the time again, which may be zero.
func Judge(s *api.Service, e Evidence) (_ *api.Verdict, again time.Time) {
	if servicespec.IsJob(&s.Spec) {
		return ofJob(s), time.Time{}
	}

	found := e.weigh(s)
	next := nextState(s, found, e.FailedJob)
	next.Since = s.Verdict.GetSince()
	next.StableAt = e.stableSince(s, next, found)
	if next.State != api.Verdict_STABLE {
		next.LongestCrash = uint32(found.longestCrash / time.Second) //nolint:gosec // at most a minute
	}

	// Only a crash ends the convergence. If a lost node did, it would cost two writes for each of its services.
	stillHolds := s.Verdict.GetConverged() && found.crashing+found.restarted == 0
	needsNoTask := s.Spec.GetGlobal() != nil && found.slots() == 0 && e.HasEngines
	next.Converged = (next.State == api.Verdict_STABLE && (stillHolds || found.isComplete)) || (needsNoTask && found.isComplete)
	return next, found.again
}

// HasServed reports whether a spec has been stable for a minute without a crash. If it crashes after that, the cause is more likely to be
// outside of it. An older version would not help then, and may no longer fit the data.
func HasServed(v *api.Verdict, now time.Time) bool {
	return v.GetStableAt() != nil && now.Sub(timeOf(v.StableAt)) >= recoveryTime
}

// stableSince returns the value for Verdict.StableAt.
func (e Evidence) stableSince(s *api.Service, next *api.Verdict, found *tally) *types.Timestamp {
	was, isStable := s.Verdict, next.State == api.Verdict_STABLE
	mayHaveServed := was == nil && (isStable || next.Cause == api.Verdict_CRASHES) && !e.CrashesSinceItsUpdate(s)

	switch {
	case mayHaveServed: // without a stored verdict, nothing says since when
		return &types.Timestamp{Seconds: changedAt(s).Unix()}
	case HasServed(was, e.Now):
		return was.StableAt
	case isStable && found.restarted == 0:
		return cmp.Or(was.GetStableAt(), &types.Timestamp{Seconds: e.Now.Unix()})
	}
	return nil
}

func nextState(s *api.Service, found *tally, failedJob string) *api.Verdict {
	was, status := s.Verdict, s.UpdateStatus
	failed := func(cause api.Verdict_Cause, reason string) *api.Verdict {
		if was.GetState() == api.Verdict_FAILED && was.Cause == cause { // each crash has another message, which is not worth a write
			reason = was.Reason
		}
		return &api.Verdict{State: api.Verdict_FAILED, Cause: cause, Reason: reason}
	}

	works := found.showsThatItWorks(s) && !isUnpromoted(s)
	recovers := found.outdated+found.crashing+found.restarted == 0 && found.steady > 0 && !isUnpromoted(s)
	hasRecovered := recovers || (was.GetCause() == api.Verdict_RECOVERED && !found.mostlyCrash())

	switch {
	case progress.HasFailed(status) && hasRecovered:
		return &api.Verdict{State: api.Verdict_STABLE, Cause: api.Verdict_RECOVERED}
	case progress.HasFailed(status):
		return failed(api.Verdict_UPDATE, status.Message)
	case found.mostlyCrash():
		return failed(api.Verdict_CRASHES, "its tasks keep exiting"+found.lastError)
	case works, was.GetState() == api.Verdict_STABLE:
		return &api.Verdict{State: api.Verdict_STABLE}
	case was.GetCause() == api.Verdict_CRASHES:
		return failed(was.Cause, was.Reason)
	case found.hasLostAllNodes(s):
		return failed(api.Verdict_NO_NODE, "no node meets its constraints, so all its tasks were stopped")
	}
	return undecided(status, failedJob)
}

// undecided returns the verdict of a spec that has neither worked nor failed yet.
func undecided(status *api.UpdateStatus, failedJob string) *api.Verdict {
	awaitsDependency := status.GetProgress().GetHold() == api.UpdateProgress_DEPENDENCY
	switch {
	case progress.IsHeld(status):
		return &api.Verdict{State: api.Verdict_HELD, Cause: api.Verdict_UPDATE, Reason: status.Message}
	case awaitsDependency && failedJob != "":
		return &api.Verdict{State: api.Verdict_HELD, Cause: api.Verdict_FAILED_JOB, Reason: "it waits for " + failedJob + ", which has failed"}
	case awaitsDependency:
		return &api.Verdict{State: api.Verdict_HELD, Cause: api.Verdict_UPDATE, Reason: status.Message}
	}
	return &api.Verdict{State: api.Verdict_TRYING}
}

// isUnpromoted reports whether an update has canaries that nobody has promoted. They may be all the tasks that there are.
func isUnpromoted(s *api.Service) bool {
	state := s.UpdateStatus.GetState()
	isUpdating := state == api.UpdateStatus_UPDATING || state == api.UpdateStatus_PAUSED
	hasCanaries := isUpdating && s.Spec.Update.GetCanary() > 0 && s.RolledOut != nil
	return hasCanaries && !s.UpdateStatus.Canary.GetPromoted() && !servicespec.AsksForRolledOut(s)
}

// ofJob judges a job by the stored outcome of its last run, unless that run began with an earlier spec.
func ofJob(s *api.Service) *api.Verdict {
	run := servicespec.LastJobRun(s)
	v := &api.Verdict{State: api.Verdict_TRYING, Converged: !servicespec.JobRuns(s) && run.GetOutcome() != api.JobRun_FAILED}

	switch {
	case run == nil, timeOf(run.StartedAt).Before(changedAt(s)):
	case run.Outcome == api.JobRun_FAILED:
		v.State, v.Reason = api.Verdict_FAILED, "its run has failed: "+run.Message
	case run.Outcome == api.JobRun_COMPLETE:
		v.State = api.Verdict_STABLE
	}
	return v
}
