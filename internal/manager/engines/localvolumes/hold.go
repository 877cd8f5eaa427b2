package localvolumes

import (
	"context"
	"slices"
	"sync"
	"time"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/copies"
	"holdfast/internal/model/id"
	"holdfast/internal/wire"
)

const (
	renewInterval = copies.HoldLifetime / 6
	// leaderPatience is how long a step waits for a leader. By then, its hold would have expired.
	leaderPatience = copies.HoldLifetime
	attemptTimeout = 10 * time.Second
	retryPause     = 100 * time.Millisecond
)

// hold makes an operation's changes at the leader, and keeps the volumes that it has taken.
type hold struct {
	cfg                 Config
	id, caller, message string

	// mu is held during each change of the hold, so that a renewal never asks for a volume that was just released.
	mu               sync.Mutex
	sources, targets []holdfast.NodeVolume

	// hasTriedToComplete is set once the last transaction may have reached the leader. The targets may be in use from then on. Only the
	// operation's own goroutine uses the field.
	hasTriedToComplete bool
}

// withLeader repeats a call while its error may be due to an election.
func withLeader[T any](ctx context.Context, try func(context.Context) (T, error)) (T, error) {
	for end := time.Now().Add(leaderPatience); ; time.Sleep(retryPause) {
		attempt, cancel := context.WithTimeout(ctx, attemptTimeout)
		result, err := try(attempt)
		cancel()
		if !isUnanswered(err) || ctx.Err() != nil {
			return result, err
		}
		if time.Now().After(end) {
			return result, errkind.New(errkind.NoLeader, "no leader has answered for %v: %v", leaderPatience, err).
				WithHint("check the managers: ctl cluster status")
		}
	}
}

func isUnanswered(err error) bool {
	passing := []errkind.Kind{errkind.NoLeader, errkind.UnknownOutcome, errkind.DeadlineReached, errkind.Canceled}
	return err != nil && slices.Contains(passing, errkind.Of(err))
}

// change makes a change once, however often it has to be sent.
func (h *hold) change(ctx context.Context, c *holdfast.CopiesChange) (*holdfast.MovePlan, error) {
	c.RequestID = wire.FormatRequestID(h.cfg.Root().Revision(), id.New())
	c.Caller, c.Message = h.caller, h.message
	return withLeader(ctx, func(ctx context.Context) (*holdfast.MovePlan, error) { return h.cfg.Change(ctx, c) })
}

// take adds the volumes of a change to the hold.
func (h *hold) take(ctx context.Context, c *holdfast.CopiesChange) error {
	h.mu.Lock()
	defer h.mu.Unlock()

	c.HoldID = h.id
	_, err := h.change(ctx, c)
	switch {
	case err != nil && !isUnanswered(err): // nothing was taken
	case c.Step == holdfast.CopiesChange_FILL:
		h.targets = append(h.targets, c.Volumes...)
	default:
		h.sources = append(h.sources, c.Volumes...)
	}
	return err
}

// keep renews the hold until ctx ends. If that fails, the tasks may start again, so it aborts the operation.
func (h *hold) keep(ctx context.Context, abort context.CancelCauseFunc) {
	ticker := time.NewTicker(renewInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if err := h.renew(ctx); err != nil {
			abort(err)
		}
	}
}

// renew fails unless the hold has had all its volumes without a gap.
func (h *hold) renew(ctx context.Context) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.step(ctx, holdfast.CopiesChange_RENEW, slices.Concat(h.sources, h.targets))
}

func (h *hold) step(ctx context.Context, step holdfast.CopiesChange_Step, volumes []holdfast.NodeVolume) (err error) {
	if len(volumes) > 0 {
		_, err = h.change(ctx, &holdfast.CopiesChange{Step: step, HoldID: h.id, Volumes: volumes})
	}
	return err
}

// complete makes the last change, which ends the hold.
func (h *hold) complete(ctx context.Context, c *holdfast.CopiesChange) (*holdfast.MovePlan, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}

	c.HoldID, h.hasTriedToComplete = h.id, true
	plan, err := h.change(context.WithoutCancel(ctx), c)
	if isUnanswered(err) {
		return nil, errkind.New(errkind.UnknownOutcome, "the copy is complete, but the managers may not have recorded that: %v", err).
			WithHint("to see which copy is the current one: ctl volume ls --local")
	}
	if err == nil {
		h.sources, h.targets = nil, nil
	}
	return plan, err
}

// releaseSources lets the tasks start again.
func (h *hold) releaseSources(ctx context.Context) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.release(ctx, holdfast.CopiesChange_RELEASE, h.sources)
	h.sources = nil
}

// releaseEmptied ends the hold on the first targets, which have no files any more.
func (h *hold) releaseEmptied(ctx context.Context, count int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.release(ctx, holdfast.CopiesChange_EMPTIED, h.targets[:count])
	h.targets = h.targets[count:]
}

func (h *hold) releaseAll(ctx context.Context) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.release(ctx, holdfast.CopiesChange_RELEASE, slices.Concat(h.sources, h.targets))
	h.sources, h.targets = nil, nil
}

// release does not try for long, and reports no failure, since the hold expires anyway.
func (h *hold) release(ctx context.Context, step holdfast.CopiesChange_Step, volumes []holdfast.NodeVolume) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	h.step(ctx, step, volumes) //nolint:errcheck,gosec // see above
}
