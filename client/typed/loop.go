package typed

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"
	"time"

	"holdfast/errkind"
)

// stopPatience is how long a loop that has ended waits for its calls before it logs that.
const stopPatience = 10 * time.Second

// loop connects a schedule to the clock, the sources and the calls. Controllers and Cache.Reconcile both use it.
type loop struct {
	kind    string
	policy  policy
	sources []Source
	pass    func(ctx context.Context, name string) error
	wake    chan struct{} // receives after the schedule has changed

	mu                      sync.Mutex
	plan                    *schedule
	calls, failures, panics uint64 // over all runs
}

func newLoop(kind string, p policy, sources []Source, pass func(context.Context, string) error) *loop {
	return &loop{kind: kind, policy: p, sources: sources, pass: pass, wake: make(chan struct{}, 1), plan: newSchedule(p)}
}

// runLoops runs loops until ctx ends or one of them stops. It waits for all calls, and returns the first cause.
func runLoops(ctx context.Context, loops ...*loop) error {
	var running sync.WaitGroup
	defer running.Wait()
	shared, stop := context.WithCancelCause(ctx)
	defer stop(nil)

	for _, l := range loops {
		running.Go(func() { l.run(shared, stop) })
	}

	<-shared.Done()
	if ctx.Err() != nil {
		return ended(ctx, "reconciling has ended")
	}
	return context.Cause(shared)
}

// run starts calls until ctx ends, and then waits for them. stop ends ctx.
func (l *loop) run(ctx context.Context, stop context.CancelCauseFunc) {
	var running sync.WaitGroup
	to := sink{add: l.add, fail: stop, recovered: func(name string, err error) { l.notePanic(ctx, name, err) }}
	for _, s := range l.sources {
		running.Go(func() { s.start(ctx, to) })
	}

	for ctx.Err() == nil {
		started, overdue, alarm := l.step(time.Now())
		for _, name := range overdue {
			slog.WarnContext(ctx, "reconciling has timed out", "kind", l.kind, "name", name, "timeout", l.policy.timeout)
		}
		for _, name := range started {
			running.Go(func() { l.call(ctx, stop, name) })
		}
		l.sleep(ctx, alarm)
	}

	// A call that ignores its context keeps the process out of the next election, so its operator must hear of it.
	warning := time.AfterFunc(stopPatience, func() {
		slog.WarnContext(ctx, "reconciling has ended, but some calls have not returned", "kind", l.kind, "calls", l.stats().Running)
	})
	running.Wait()
	warning.Stop()

	l.mu.Lock()
	defer l.mu.Unlock()
	l.plan = newSchedule(l.policy) // the next run begins with all items again
}

// step advances the schedule, and starts as many names as it allows.
func (l *loop) step(now time.Time) (started, overdue []string, alarm time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()

	overdue = l.plan.advance(now)
	for name, ok := l.plan.start(now); ok; name, ok = l.plan.start(now) {
		started = append(started, name)
		l.calls++
	}
	return started, overdue, l.plan.nextAlarm()
}

// sleep waits until the schedule changes, ctx ends, or the time of alarm has come, unless that is zero.
func (l *loop) sleep(ctx context.Context, alarm time.Time) {
	var rings <-chan time.Time
	if !alarm.IsZero() {
		rings = time.After(time.Until(alarm))
	}

	select {
	case <-l.wake:
	case <-rings:
	case <-ctx.Done():
	}
}

func (l *loop) signal() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

func (l *loop) add(name string, why trigger) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.plan.add(name, why)
	l.signal()
}

// call makes one pass over a name, and reports the result to the schedule.
func (l *loop) call(ctx context.Context, stop context.CancelCauseFunc, name string) {
	var result error
	hasReturned := false
	defer func() {
		if !hasReturned { // as after t.Fatal, which a retry would hide
			stop(errkind.New(errkind.Invalid, "the function that reconciles it has called runtime.Goexit").On(l.kind, name))
		}
		l.finish(ctx, name, result)
	}()

	result = contain(func() error { return l.syncAndPass(ctx, stop, name) })
	hasReturned = true
}

// syncAndPass waits until the caches show the writes of earlier calls, and then makes the pass. The timeout covers both.
func (l *loop) syncAndPass(ctx context.Context, stop context.CancelCauseFunc, name string) error {
	if l.policy.timeout > 0 {
		limited, cancel := context.WithTimeout(ctx, l.policy.timeout)
		defer cancel()
		ctx = limited
	}

	err := catchUp(ctx, l.sources)
	switch {
	case ctx.Err() != nil:
		return ended(ctx, "the caches have not caught up")
	case err != nil: // a cache has stopped
		stop(err)
		return err
	}
	return l.pass(ctx, name)
}

func (l *loop) finish(ctx context.Context, name string, result error) {
	l.notePanic(ctx, name, result)

	l.mu.Lock()
	delay, failed := l.plan.finish(name, result, time.Now())
	failed = failed && ctx.Err() == nil // the end of the loop interrupts calls, and that is not their fault
	if failed {
		l.failures++
	}
	l.mu.Unlock()
	l.signal()

	if failed && isPermanent(result) {
		slog.WarnContext(ctx, "reconciling failed and will not be retried", "kind", l.kind, "name", name, "err", result)
	} else if failed {
		slog.WarnContext(ctx, "reconciling failed and will be retried", "kind", l.kind, "name", name, "in", delay, "err", result)
	}
}

// notePanic counts and logs a panic about an item, if err is one.
func (l *loop) notePanic(ctx context.Context, name string, err error) {
	p, isPanic := errors.AsType[*panicError](err)
	if !isPanic {
		return
	}
	slog.ErrorContext(ctx, "recovered from a panic while reconciling", "kind", l.kind, "name", name, "panic", p.value, "stack", p.stack)

	l.mu.Lock()
	defer l.mu.Unlock()
	l.panics++
}

func (l *loop) stats() Stats {
	l.mu.Lock()
	defer l.mu.Unlock()

	stats := l.plan.gauges(time.Now())
	stats.Calls, stats.Failures, stats.Panics = l.calls, l.failures, l.panics
	return stats
}

// panicError is a panic of one of the caller's functions.
type panicError struct{ value, stack string }

func (e *panicError) Error() string { return "panic: " + e.value }

// contain calls fn, and returns a *panicError if it panics.
func contain(fn func() error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = &panicError{value: fmt.Sprint(value), stack: string(debug.Stack())}
		}
	}()
	return fn()
}
