package rollout

import (
	"context"
	"errors"
	"iter"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/orchestration/progress"
	"holdfast/internal/terminal/cli"
)

const (
	shownLogLines = 10
	maxLogLine    = 160 // characters
	// logTimeout keeps a node that does not answer from delaying the error.
	logTimeout = 3 * time.Second
)

// logReader is the part of a client that reads logs.
type logReader interface {
	ReadLogs(ctx context.Context, q *api.SubscribeLogsRequest) iter.Seq2[*api.SubscribeLogsMessage, error]
}

// fail ends waiting with a short error, and with details that say which tasks do not run and why.
func (s *service) fail(nodes map[string]*api.Node, why string) {
	hint := "the service was left as it is; for details: ctl service ps %[1]s"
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

// lastFailed returns the last task whose container has failed since waiting began, or nil.
func (s *service) lastFailed() (last *api.Task) {
	for _, t := range s.tasks {
		isNewer := t.Meta.Version.Index > max(s.since, last.GetMeta().Version.Index)
		if t.Status.State == api.TaskState_FAILED && isNewer {
			last = t
		}
	}
	return last
}

// addLogs adds the end of a failed task's log to the error of each service that has not converged.
func (w *waiter) addLogs(ctx context.Context, c logReader) {
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	for _, s := range w.sorted() {
		failure, ok := errors.AsType[*cli.Detailed](s.err)
		t := s.lastFailed()
		if !ok || t == nil {
			continue
		}
		if lines := lastLines(ctx, c, t); len(lines) > 0 {
			failure.Lines = append(append(failure.Lines, "the log of task "+kinds.Task().Name(t)+" ends with:"), lines...)
		}
	}
}

// lastLines returns the end of a task's log. It ignores errors: the hint names the command that reports them.
func lastLines(ctx context.Context, c logReader, t *api.Task) (lines []string) {
	request := &api.SubscribeLogsRequest{
		Selector: &api.LogSelector{TaskIDs: []string{t.ID}}, Options: &api.LogSubscriptionOptions{Tail: -shownLogLines - 1},
	}
	for reply, err := range c.ReadLogs(ctx, request) {
		if err != nil {
			break
		}
		for _, m := range reply.Messages {
			lines = append(lines, "| "+cli.Cut(strings.TrimRight(string(m.Data), "\r\n"), maxLogLine))
		}
	}
	return lines[max(0, len(lines)-shownLogLines):]
}
