package stackapi

import (
	"context"
	"errors"
	"time"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// quiet is how long a stack must not change until its state counts as a release. docker stack deploy makes one change after another.
const quiet = 5 * time.Second

// Recorder is a leader's task that records releases of the stacks that docker deploys, so that one can compare them and go back: all stacks of a
// swarm that the cluster follows, or else those that were changed through Docker's API.
type Recorder struct {
	Store *store.MemoryStore
	Clock func() time.Time

	due  map[string]unrecorded // by stack
	read uint64                // revision up to which the log was searched
}

// unrecorded is the last change of a stack.
type unrecorded struct {
	quietAt  time.Time
	revision uint64 // 0 in a swarm, where nothing else makes releases
}

var _ leader.Task = (*Recorder)(nil)

// Name implements leader.Task.
func (*Recorder) Name() string { return "record releases" }

// Kinds implements leader.Task.
func (*Recorder) Kinds() []holdfast.Kind {
	return []holdfast.Kind{holdfast.Kind_KIND_SERVICE, holdfast.Kind_KIND_NETWORK, holdfast.Kind_KIND_SECRET, holdfast.Kind_KIND_CONFIG}
}

// Signal implements leader.Task.
func (*Recorder) Signal() <-chan struct{} { return nil }

// Run implements leader.Task.
func (r *Recorder) Run(ctx context.Context, c leader.Changes) (again time.Duration, err error) {
	now := r.Clock()
	if rules.Follows(r.Store.Root()) != "" {
		r.noteSwarm(c, now.Add(quiet))
	} else {
		r.noteDocker(now.Add(quiet))
	}
	var errs []error
	for stack, last := range r.due {
		if last.revision != 0 && !now.Before(last.quietAt) && onlyScalesPending(r.Store.Root(), stack) { // it is recorded after the outcome
			last.quietAt = now.Add(quiet)
			r.due[stack] = last
		}
		if wait := last.quietAt.Sub(now); wait > 0 {
			if again == 0 || wait < again {
				again = wait
			}
			continue
		}
		err := Record(ctx, r.Store, stack, last.revision)
		if err == nil || errkind.Is(err, errkind.Limit) { // one that is too large stays so until it changes
			delete(r.due, stack)
		}
		errs = append(errs, err)
	}
	return again, errors.Join(errs...)
}

// noteSwarm notes the stacks that have changed in a swarm.
func (r *Recorder) noteSwarm(c leader.Changes, quietAt time.Time) {
	if c.All || r.due == nil { // nil: the cluster has just begun to follow the swarm
		r.due = map[string]unrecorded{}
		for _, stack := range allStacks(r.Store.Root()) {
			r.due[stack] = unrecorded{quietAt: quietAt}
		}
	}
	r.note(c.Objects, unrecorded{quietAt: quietAt})
}

// noteDocker notes the stacks that were changed through Docker's API. It reads the log, so a new leader finds what the last one has not recorded.
func (r *Recorder) noteDocker(quietAt time.Time) {
	log := r.Store.Log()
	for revision := range log.ThroughDocker(r.read) {
		r.note(revision.Changes, unrecorded{quietAt, revision.Revision})
	}
	r.read = log.Revision()
}

func (r *Recorder) note(changes []state.Change, last unrecorded) {
	for _, change := range changes {
		for _, stack := range changed(change) {
			if r.due == nil {
				r.due = map[string]unrecorded{}
			}
			r.due[stack] = last
		}
	}
}

// changed returns the stacks that an object belongs to, or belonged to, if its spec has changed.
func changed(c state.Change) (stacks []string) {
	if c.Old != nil && c.New != nil && c.Old.SameSpec(c.New) {
		return nil
	}
	for _, o := range []state.Object{c.Old, c.New} {
		if o == nil {
			continue
		}
		if stack := o.Annotated().Labels[store.StackLabel]; stack != "" {
			stacks = append(stacks, stack)
		}
	}
	return stacks
}
