package rollout

import (
	"cmp"
	"context"
	"errors"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/containers/diagnosis"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
)

// fail ends waiting with a short error, and with details that say which tasks do not run and why.
func (s *service) fail(nodes map[string]*api.Node, why string) {
	hint := "the service was left as it is; for details: ctl service ps %[1]s"
	if progress.WasRolledBack(s.now) {
		hint = "the service has its previous spec again; for details: ctl service ps %[1]s"
	}
	if s.lastFailed() != nil {
		hint = "to see the logs: ctl service logs %[1]s"
	}
	// After a rollback, the previous spec is the one that has failed.
	if u := s.now.UpdateStatus; s.now.PreviousSpec != nil && isForward(u) {
		hint += "; to roll back: ctl service rollback %[1]s"
	}
	s.end(&cli.Detailed{
		Err:   errkind.New(errkind.Invalid, "did not converge: %s", why).On("service", s.name).WithHint(hint, s.name),
		Lines: progress.Explain(s.now, s.sorted(), nodes),
	})
}

// isForward reports whether an update is in progress or paused, and is not a rollback.
func isForward(u *api.UpdateStatus) bool {
	return u.GetState() == api.UpdateStatus_UPDATING || u.GetState() == api.UpdateStatus_PAUSED
}

// lastFailed returns the last task whose container has failed since waiting began, or nil. If there is none, a task that has exited with
// 0 counts unless that was its purpose, because many servers exit like that when a failed health check stops them.
func (s *service) lastFailed() *api.Task {
	hasFailed := func(t *api.Task) bool { return t.Status.State == api.TaskState_FAILED }
	hasQuit := func(t *api.Task) bool {
		isRestarted := task.Complete(t) && t.JobIteration == nil && !task.Final(t)
		return diagnosis.HasContainer(t) && (isRestarted || task.StoppedServing(t))
	}
	return cmp.Or(s.lastChanged(hasFailed), s.lastChanged(hasQuit))
}

// lastChanged returns the matching task that has changed last since waiting began, or nil.
func (s *service) lastChanged(matches func(*api.Task) bool) (last *api.Task) {
	for _, t := range s.tasks {
		isNewer := t.Meta.Version.Index > max(s.since, last.GetMeta().Version.Index)
		if isNewer && matches(t) {
			last = t
		}
	}
	return last
}

// suspect returns the task whose container may explain why a service has not converged, or nil.
func (s *service) suspect() *api.Task {
	isStarting := func(t *api.Task) bool { return t.Status.State == api.TaskState_STARTING && diagnosis.HasContainer(t) }
	return cmp.Or(s.lastFailed(), s.lastChanged(isStarting))
}

// addLogs adds the end of a failed task's log to the error of each service that has not converged. With canAsk, it also names the command
// that asks the engine, where that may help.
func (w *waiter) addLogs(ctx context.Context, c diagnosis.LogReader, canAsk bool) {
	ctx, cancel := context.WithTimeout(ctx, diagnosis.LogTimeout)
	defer cancel()

	for _, s := range w.sorted() {
		failure, ok := errors.AsType[*cli.Detailed](s.err)
		t := s.suspect()
		if !ok || t == nil {
			continue
		}

		failure.Lines = append(failure.Lines, lastLines(ctx, c, t)...)
		if canAsk && diagnosis.EngineMayKnowMore(t) {
			failure.Lines = append(failure.Lines, diagnosis.Hint(s.name))
		}
	}
}

// lastLines returns the end of a task's log, with a heading.
func lastLines(ctx context.Context, c diagnosis.LogReader, t *api.Task) []string {
	log, _ := diagnosis.LogEnd(ctx, c, t) // the hint names the command that reports an error
	return log.Lines()
}
