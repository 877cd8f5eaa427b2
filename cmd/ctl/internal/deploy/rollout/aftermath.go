package rollout

import (
	"context"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
)

// This file says what the managers have decided by themselves while a command was waiting. The command's result does not depend on it, so
// errors are left out.

// noteRollbacks describes the automatic rollbacks since a revision: that of the stack, or else those of single services.
func (w *waiter) noteRollbacks(ctx context.Context, c *client.Client, since uint64) {
	if w.release != nil && w.release.failed != nil {
		w.release.noteRollback(ctx, w.env, c)
		return
	}

	for _, s := range w.sorted() {
		if progress.WasRolledBack(s.now) && s.now.Meta.SpecVersion.Index > max(since, s.since) {
			past.NoteAutomaticRollback(ctx, w.env, c, s.now)
		}
	}
}

// noteRollback says what the automatic rollback of a stack has skipped, has changed, and has left as it was.
func (r *release) noteRollback(ctx context.Context, env *command.Env, c *client.Client) {
	back, _ := r.neighbours()
	if back == nil {
		return
	}
	past.WarnOfSkippedReleases(ctx, env, c, r.stack, back.RollbackOf, back.Number)
	past.NoteWhatWentBack(ctx, env, c, back.Meta.CreatedVersion.Index)

	found, err := c.Stacks().Compare(ctx, &holdfast.CompareStackRequest{Name: r.stack, From: back.RollbackOf})
	if err != nil {
		return
	}
	// A release that was deployed without pruning does not have all objects.
	kept := slices.DeleteFunc(found.Objects, func(o *holdfast.ObjectDiff) bool { return o.Action == holdfast.Action_ACTION_CREATE })
	past.NoteKept(env, r.stack, back.RollbackOf, kept)
}

// warnOfCrashingServices names the services for which a successful release has not waited, because they had been crashing before it.
func (w *waiter) warnOfCrashingServices() {
	if r, _ := w.release.neighbours(); r.GetSucceededAt() == nil {
		return
	}

	for _, s := range w.sorted() {
		hasCrashed := func(t *api.Task) bool { return task.Current(t) && task.HasCrashed(t) }
		if v := s.now.GetVerdict(); v != nil && !v.Converged && slices.ContainsFunc(s.sorted(), hasCrashed) {
			w.env.Notef("warning: service %s had been crashing before this release, and is not stable yet; for details: ctl service why %[1]s",
				s.name)
		}
	}
}
