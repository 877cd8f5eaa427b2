package rollout

import (
	"context"
	"fmt"
	"time"

	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/model/orchestration/progress"
)

// limitError is the cause with which --wait-timeout ends a context. Unlike an interrupt, it makes the command fail.
type limitError struct{ limit time.Duration }

func (e limitError) Error() string {
	return fmt.Sprintf("the --wait-timeout of %v has passed", e.limit)
}

// withLimit returns a context that ends after limit. A limit of 0 never ends it.
func withLimit(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	if limit == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeoutCause(ctx, limit, limitError{limit})
}

// giveUp returns the errors for all that is unfinished when the limit is reached. They say how to follow it.
func (w *waiter) giveUp(cause limitError) error {
	if w.release != nil {
		return w.giveUpRelease(cause)
	}

	for _, s := range w.services {
		if s.over {
			continue
		}

		err := &cli.Detailed{Err: errkind.New(errkind.Invalid, "has not converged yet, and %v", cause).On("service", s.name).
			WithHint("the change continues; to follow it: ctl service why %s", s.name)}
		if s.now != nil {
			err.Lines = progress.Explain(s.now, s.sorted(), w.nodes)
		}
		s.end(err)
	}
	return w.errors()
}

func (w *waiter) giveUpRelease(cause limitError) error {
	r := w.release
	now, _ := r.neighbours()

	state, subject := "is still pending", "release"
	switch {
	case r.failed != nil:
		state, subject = "has failed: "+r.failed.Failure+"; its rollback is still pending", "rollback"
	case now.GetFailure() != "":
		state, subject = "has failed: "+now.Failure+"; its rollback is still pending", "rollback"
	}
	err := &cli.Detailed{
		Err: r.error(fmt.Sprintf("%s, and %v", state, cause), "the %s continues; to follow it: ctl stack why %s", subject, r.stack),
	}

	for _, s := range w.sorted() {
		if s.now != nil {
			err.Lines = append(err.Lines, s.summary(w.nodes))
		}
	}
	return err
}
