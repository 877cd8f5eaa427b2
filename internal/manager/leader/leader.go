// Package leader runs the tasks that one manager performs for the whole cluster while it leads.
//
//	leader.Run(ctx, store, logger, leader.Nodes{Raft: node, Store: store}, …)
//
// Each task does a full pass at the beginning of the term, and runs again when a change or signal concerns it. In an
// idle cluster no task runs.
package leader

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v5"
	"golang.org/x/time/rate"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/watch"
)

// Caller is the caller that the history shows for the leader's own changes.
const Caller = "manager"

// The pauses before a failed task runs again. The first is short, because a new leader can write only a moment after
// its election.
const (
	minBackoff = 100 * time.Millisecond
	maxBackoff = 10 * time.Second
)

const maxRest = 3 * time.Second

// With RunPaced, a task that has been idle runs at once after each of the next burstRuns changes. After those, it runs only once in
// each runInterval, for all changes that have come together.
const (
	burstRuns   = 20
	runInterval = 25 * time.Millisecond
)

// maxEvents limits the events that wait for a task. A task that falls behind does a full pass instead.
const maxEvents = 16384

// maxClusterEvents is that limit for a task that watches only the cluster object, which seldom changes. The room for the events is taken
// at once, and each garbage collection scans it.
const maxClusterEvents = 256

// Task is one job of the leader.
type Task interface {
	// Name returns the task's name for log messages, such as "compact history".
	Name() string
	// Kinds returns the kinds of objects whose changes make the task run; none means all kinds.
	Kinds() []holdfast.Kind
	// Signal returns a channel that is closed when the task must run for a reason outside of the store, or nil if there
	// is none. It is called before each Run, so that no signal is lost.
	Signal() <-chan struct{}
	// Run does the work that is needed now. It returns the time after which it must run again even if nothing happens,
	// or 0 for never.
	//
	// It must read the current state itself. That state contains at least the given changes and the task's own earlier
	// writes. A former leader may still run the same task. Its writes fail, so make decisions inside the transaction.
	Run(ctx context.Context, c Changes) (again time.Duration, err error)
}

// Changes describes what happened since the last run of a task.
type Changes struct {
	// All asks for a full pass: the term has begun, the last run failed, or there were too many changes to list.
	All bool
	// Objects holds the changes to the task's kinds, in order. It contains only whole transactions, including the
	// task's own.
	Objects []state.Change
}

// Store is the part of the store that Run uses.
type Store interface {
	ViewAndWatch(limit int, fn func(store.ReadTx) error, kinds ...holdfast.Kind) (*watch.Watcher, error)
}

// While returns a task for one that has nothing to do unless a condition holds. Meanwhile, only changes to the cluster make it run, so the
// condition must depend on nothing else.
func While(holds func() bool, t Task) Task { return conditional{t, holds} }

type conditional struct {
	Task
	holds func() bool
}

// Run runs the tasks side by side for one term, until ctx ends.
func Run(ctx context.Context, s Store, logger *slog.Logger, tasks ...Task) {
	run(ctx, s, logger, rate.Inf, tasks)
}

// RunPaced is Run for a manager that serves clients. Under a steady stream of writes, each task pauses between its runs.
func RunPaced(ctx context.Context, s Store, logger *slog.Logger, tasks ...Task) {
	run(ctx, s, logger, rate.Every(runInterval), tasks)
}

func run(ctx context.Context, s Store, logger *slog.Logger, pace rate.Limit, tasks []Task) {
	var group sync.WaitGroup
	for _, t := range tasks {
		r := runner{task: t, store: s, logger: logger.With("task", t.Name()), isOn: func() bool { return true }}
		if c, ok := t.(conditional); ok {
			r.isOn = c.holds
		}
		r.runs = rate.NewLimiter(pace, burstRuns)
		r.backoff = backoff.ExponentialBackOff{InitialInterval: minBackoff, MaxInterval: maxBackoff, Multiplier: 2}
		group.Go(func() { r.run(ctx) })
	}
	group.Wait()
}

// runner runs one task.
type runner struct {
	task    Task
	isOn    func() bool
	runs    *rate.Limiter
	store   Store
	logger  *slog.Logger
	backoff backoff.ExponentialBackOff
	logged  string // the last failure that was logged; "" after a success
}

func (r *runner) run(ctx context.Context) {
	for {
		err := r.follow(ctx)
		if ctx.Err() != nil {
			return
		}
		if err == nil || errors.Is(err, watch.ErrSlow) {
			continue
		}
		r.failed(err)
		select {
		case <-time.After(r.backoff.NextBackOff()):
		case <-ctx.Done():
			return
		}
	}
}

// follow runs the task for a full pass, and then whenever something happens. It returns when a run fails, too many
// events are waiting, the task is turned on or off, or ctx ends.
func (r *runner) follow(ctx context.Context) error {
	kinds, wasOn := r.task.Kinds(), r.isOn()
	if !wasOn {
		kinds = []holdfast.Kind{holdfast.Kind_KIND_CLUSTER}
	}
	limit := maxEvents
	if len(kinds) == 1 && kinds[0] == holdfast.Kind_KIND_CLUSTER {
		limit = maxClusterEvents
	}
	w, err := r.store.ViewAndWatch(limit, func(store.ReadTx) error { return nil }, kinds...)
	if err != nil {
		return err
	}
	defer w.Stop() //nolint:errcheck // it fails only if the store was closed, which stopped the watcher
	for changes := (Changes{All: true}); ; {
		signal, began := r.task.Signal(), time.Now()
		again, err := r.task.Run(ctx, changes)
		if err != nil {
			return err
		}
		r.succeeded()
		if r.isOn() != wasOn {
			return nil
		}
		rest(ctx, max(time.Since(began), r.runs.Reserve().Delay()))
		if changes, err = wait(ctx, w, signal, again); err != nil {
			return err
		}
	}
}

// rest pauses after a run, at least for the time that it took, but not longer than maxRest. So a task that has much to do leaves the
// processor to the callers, and more changes come together for its next run.
func rest(ctx context.Context, took time.Duration) {
	// No time passes under testing/synctest. There, timers that are due at once in several goroutines can crash Go 1.26's race detector.
	if took <= 0 {
		return
	}
	select {
	case <-time.After(min(took, maxRest)):
	case <-ctx.Done():
	}
}

// wait blocks until the task must run again, because of a commit, a signal or the time.
func wait(ctx context.Context, w *watch.Watcher, signal <-chan struct{}, again time.Duration) (Changes, error) {
	var due <-chan time.Time
	if again > 0 {
		due = time.After(again)
	}
	select {
	case e := <-w.Events():
		return gather(ctx, w, e)
	case <-signal:
	case <-due:
	case <-ctx.Done():
		return Changes{}, ctx.Err()
	}
	return Changes{}, nil
}

// gather collects the changes from an event and those that wait behind it, up to the end of a transaction.
func gather(ctx context.Context, w *watch.Watcher, e any) (Changes, error) {
	var c Changes
	for {
		if err := w.Err(); err != nil { // the remaining events are incomplete
			return c, err
		}
		change, more := e.(state.EventChange)
		if more {
			if c.Objects == nil {
				c.Objects = make([]state.Change, 0, 1+len(w.Events()))
			}
			c.Objects = append(c.Objects, change.Change)
		} else if _, replaced := e.(state.EventReset); replaced {
			c.All = true
		}
		if !more && (len(w.Events()) == 0 || len(c.Objects) >= maxEvents) {
			return c, nil
		}
		select {
		case e = <-w.Events():
		case <-ctx.Done():
			return c, ctx.Err()
		}
	}
}

// failed logs a failure, but not again while it repeats.
func (r *runner) failed(err error) {
	// Not worth a warning: the next leader continues the work.
	over := errkind.Is(err, errkind.NoLeader) || errkind.Is(err, errkind.UnknownOutcome)
	if text := err.Error(); !over && text != r.logged {
		r.logged = text
		r.logger.Warn("a leader task failed and will be retried", "err", err)
	}
}

func (r *runner) succeeded() {
	r.backoff.Reset()
	if r.logged != "" {
		r.logged = ""
		r.logger.Info("a leader task succeeded after earlier failures")
	}
}
