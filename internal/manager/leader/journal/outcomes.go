package journal

import (
	"log/slog"
	"slices"

	"holdfast/api"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/manager/state/store"
)

// serviceLines returns the lines about the updates, rollbacks and runs that end with the change of a service.
func serviceLines(before, after *api.Service) (lines []line) {
	if before == nil || after == nil { // a service that is restored brings its earlier outcomes along
		return nil
	}
	add := func(level slog.Level, message string, version uint64) {
		name := after.Spec.Annotations.Name
		attrs := []any{"service", name, "version", version}
		if level == slog.LevelWarn {
			attrs = append(attrs, "see", "ctl service why "+name)
		}
		lines = append(lines, line{level, message, after.ID, attrs})
	}

	switch was, is := progress.IsStopped(before), progress.IsStopped(after); {
	case is && !was:
		add(slog.LevelInfo, "a service was stopped", after.Meta.Generation)
	case was && !is:
		add(slog.LevelInfo, "a service was started", after.Meta.Generation)
	}

	// The failure and the start of the automatic rollback are one change, which has replaced the version that failed.
	if progress.WasRolledBack(after) && !progress.WasRolledBack(before) && progress.IsRollback(after.UpdateStatus) {
		add(slog.LevelWarn, "an update failed, and is being rolled back", before.Meta.Generation)
	}

	level, outcome := rolloutOutcome(after.UpdateStatus)
	if _, earlier := rolloutOutcome(before.UpdateStatus); outcome != "" && outcome != earlier {
		add(level, outcome, after.Meta.Generation)
	}

	for _, run := range after.JobRuns {
		isSameFailure := func(r *api.JobRun) bool { return r.Outcome == api.JobRun_FAILED && r.Iteration.Equal(run.Iteration) }
		if run.Outcome == api.JobRun_FAILED && !slices.ContainsFunc(before.JobRuns, isSameFailure) {
			add(slog.LevelWarn, "a job failed", after.Meta.Generation)
		}
	}
	return lines
}

// rolloutOutcome returns the message about an update or a rollback that has ended, or "". One that waits for a user has not ended.
func rolloutOutcome(u *api.UpdateStatus) (slog.Level, string) {
	switch state := u.GetState(); {
	case state == api.UpdateStatus_COMPLETED:
		return slog.LevelInfo, "an update completed"
	case state == api.UpdateStatus_ROLLBACK_COMPLETED:
		return slog.LevelInfo, "a rollback completed"
	case state == api.UpdateStatus_PAUSED && progress.HasFailed(u):
		return slog.LevelWarn, "an update failed, and is paused"
	case progress.HasFailed(u):
		return slog.LevelWarn, "a rollback failed, and is paused"
	}
	return slog.LevelInfo, ""
}

// releaseLines returns the line about a release whose outcome is decided by a change.
func releaseLines(before, after *api.Release) []line {
	isDecided := func(r *api.Release) bool { return r.GetSucceededAt() != nil || r.GetFailure() != "" }
	if isDecided(before) || !isDecided(after) {
		return nil
	}

	stack := after.Annotations.Labels[store.StackLabel]
	attrs := []any{"stack", stack, "release", after.Number, "by", after.Actor}
	if after.RollbackOf != 0 {
		attrs = append(attrs, "restores", after.RollbackOf)
	}
	if after.Failure != "" {
		return []line{{slog.LevelWarn, "a release failed", stack, append(attrs, "see", "ctl stack history "+stack)}}
	}
	return []line{{slog.LevelInfo, "a release succeeded", stack, attrs}}
}
