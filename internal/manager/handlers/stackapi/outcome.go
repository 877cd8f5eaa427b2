package stackapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/rules/allocator"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// gathering is how long changes of a stack are gathered before its release is looked at.
const gathering = 500 * time.Millisecond

// Outcomes is a leader's task that finds out whether the newest release of each stack has succeeded or failed, and records that once. If an
// atomic release has failed, it takes that back.
type Outcomes struct {
	Stacks *Server
	Store  Recorded
	Clock  func() time.Time
	// Confirmed is dispatcher.Leader.Confirmed. If it is nil, the stored states of tasks count as true.
	Confirmed func(nodeID string) time.Time

	since uint64 // the revision at which this manager began to lead
	// open has the stacks whose newest release still needs something, and when to look at them again. Zero means only if something happens.
	open map[string]time.Time
}

var _ leader.Task = (*Outcomes)(nil)

// Name implements leader.Task.
func (*Outcomes) Name() string { return "track release outcomes" }

// Kinds implements leader.Task.
func (*Outcomes) Kinds() []holdfast.Kind {
	return []holdfast.Kind{
		holdfast.Kind_KIND_RELEASE, holdfast.Kind_KIND_SERVICE, holdfast.Kind_KIND_TASK, holdfast.Kind_KIND_NODE, holdfast.Kind_KIND_CLUSTER,
	}
}

// Signal implements leader.Task.
func (*Outcomes) Signal() <-chan struct{} { return nil }

// Run implements leader.Task.
func (o *Outcomes) Run(ctx context.Context, c leader.Changes) (again time.Duration, err error) {
	tx, now := o.Store.Root(), o.Clock()
	if !allocator.Enabled(tx) { // nobody here knows how the tasks should be
		o.open = nil
		return 0, nil
	}
	if c.All {
		o.since = tx.Revision()
	}
	o.note(tx, c, now.Add(gathering))
	var errs []error
	for stack, at := range o.open {
		if !at.IsZero() && !now.Before(at) {
			errs = append(errs, o.look(ctx, tx, stack, now))
			at = o.open[stack]
		}
		if wait := max(at.Sub(now), time.Millisecond); !at.IsZero() && (again == 0 || wait < again) {
			again = wait
		}
	}
	return again, errors.Join(errs...)
}

// note notes which stacks must be looked at soon.
func (o *Outcomes) note(tx store.ReadTx, c leader.Changes, soon time.Time) {
	if c.All || o.open == nil { // nil: the managers have just begun to run services
		o.open = map[string]time.Time{}
		for r := range find(tx, store.Releases, store.All()) {
			if r.SucceededAt == nil {
				o.open[r.Annotations.Labels[store.StackLabel]] = soon
			}
		}
	}
	early := func(stack string) {
		if at, ok := o.open[stack]; ok && (at.IsZero() || soon.Before(at)) {
			o.open[stack] = soon
		}
	}
	for _, change := range c.Objects {
		switch changed := change.Object().(type) {
		case *api.Release:
			o.open[changed.Annotations.Labels[store.StackLabel]] = soon
		case *api.Service:
			early(changed.Spec.Annotations.Labels[store.StackLabel])
		case *api.Task:
			early(changed.ServiceAnnotations.Labels[store.StackLabel])
		default: // a node or the cluster
			for stack := range o.open {
				early(stack)
			}
		}
	}
}

// look does what the newest release of a stack needs now, and notes when to look again.
func (o *Outcomes) look(ctx context.Context, tx store.ReadTx, stack string, now time.Time) error {
	o.open[stack] = time.Time{}
	all := readReleases(tx, stack)
	r := all.deployed()
	switch {
	case r != nil && r.Failure != "" && r.Atomic:
		return o.goBack(ctx, tx, stack, all, now)
	case r == nil || r.Failure != "" || r.SucceededAt != nil:
		delete(o.open, stack)
		return nil
	}
	t, err := newTrial(tx, stack, r, now)
	if err != nil {
		return err
	}

	switch v := t.judge(); {
	case v.succeeded && o.awaitsNews(t):
		o.open[stack] = now.Add(gathering) // heartbeats change no object
	case v.succeeded || v.failure != "":
		return o.record(ctx, t, stack, v)
	default:
		o.open[stack] = t.again
	}
	return nil
}

// awaitsNews reports whether a release began under another leader, and one of its engines has not reported since. That engine's tasks may
// have ended while nobody could hear of it.
func (o *Outcomes) awaitsNews(t *trial) bool {
	if o.Confirmed == nil || t.release.Meta.CreatedVersion.Index > o.since {
		return false
	}

	isUnconfirmed := func(one *api.Task) bool {
		n := t.nodes[one.NodeID]
		isExpected := n != nil && kinds.IsWorker(n) && n.Status.State == api.NodeStatus_READY
		return task.Running(one) && isExpected && o.Confirmed(n.ID).IsZero()
	}
	return slices.ContainsFunc(t.services, func(s *subject) bool { return slices.ContainsFunc(s.tasks, isUnconfirmed) })
}

// record stores the outcome of a release, unless something has changed since it was found out. That change makes the task run again.
func (o *Outcomes) record(ctx context.Context, t *trial, stack string, v finding) error {
	ctx = state.WithRequest(ctx, state.Request{Caller: leader.Caller, Message: "record the outcome of the release"})
	_, err := o.Store.Update(ctx, func(tx *store.Tx) error {
		all := readReleases(tx, stack)
		if r := all.deployed(); r == nil || r.ID != t.release.ID || store.Releases.Version(tx, r.ID) != t.release.Meta.Version.Index {
			return nil
		}
		for _, s := range t.services {
			if store.Services.Version(tx, s.ID) != s.Meta.Version.Index {
				return nil
			}
		}
		r := t.release.Copy()
		r.Failure = plainText(v.failure)
		switch {
		case v.succeeded:
			r.SucceededAt = store.Timestamp(tx.Now())
			// The services run, but not with the specs of this release.
			r.NeverPromoted = slices.ContainsFunc(t.services, func(s *subject) bool { return hasDroppedCanaries(r, s.Service) })
		case r.Atomic && v.repaired:
			stay(r, "the stack was not rolled back, because all services run")
		case r.Atomic && all.succeeded() == nil:
			stay(r, "the stack was not rolled back, because no earlier release has succeeded")
		}
		_, err := store.Releases.Update(tx, r)
		return err
	})
	return err
}

// goBack takes back a release that has failed. If that is not possible, the failed one says why.
func (o *Outcomes) goBack(ctx context.Context, tx store.ReadTx, stack string, all releases, now time.Time) error {
	failed, good := all.deployed(), all.succeeded()
	if good == nil {
		return o.keep(ctx, failed, "the release to roll back to was removed")
	}
	message := fmt.Sprintf("release %d has failed: %s", failed.Number, failed.Failure)
	rollBack := func(follow func(*deployment, *way, *plan) error) error {
		_, err := o.Stacks.rollBack(state.WithRequest(ctx, state.Request{Caller: leader.Caller, Message: message}), &holdfast.RollbackRequest{
			Name: stack, Expect: &holdfast.RollbackRequest_ExpectRelease{ExpectRelease: failed.Number},
		}, follow)
		return err
	}

	follow, running := (*deployment).followUnlessJobsRun, begunJobs(tx, stack)
	giveUpAt := store.Time(failed.RollbackWait.GetSince()).Add(progress.RollbackPatience)
	switch {
	case len(running) == 0:
	case failed.RollbackWait == nil:
		// If this part is refused, the whole rollback may still succeed later, and otherwise says why not.
		if err := rollBack((*deployment).followAroundJobs); err != nil && !wouldFailAgain(err) && !errkind.Is(err, errkind.OutOfSequence) {
			return err
		}
		return o.edit(ctx, failed, func(r *api.Release) { r.RollbackWait = &api.RollbackWait{Jobs: running, Since: store.Timestamp(now)} })
	case now.Before(giveUpAt):
		o.open[stack] = giveUpAt
		return nil
	default:
		follow = (*deployment).follow
		message = fmt.Sprintf("these jobs had not ended after %v: %s; %s", progress.RollbackPatience, strings.Join(running, ", "), message)
	}

	err := rollBack(follow)
	if errors.Is(err, errRunHasBegun) { // the change of its task makes this task run again
		return nil
	}
	if err == nil || ctx.Err() != nil { // the next leader continues
		return err
	}
	switch {
	case errkind.Is(err, errkind.OutOfSequence): // somebody has deployed another release meanwhile
		return nil
	case wouldFailAgain(err):
		target := cmp.Or(failed.Undo.GetReturnsTo(), good.Number)
		return o.keep(ctx, failed, fmt.Sprintf("the stack cannot be rolled back to release %d: %v", target, err))
	}
	return err
}

func wouldFailAgain(err error) bool {
	lasting := []errkind.Kind{errkind.Internal, errkind.Invalid, errkind.NotFound, errkind.Exists, errkind.Refused, errkind.Limit}
	return slices.Contains(lasting, errkind.Of(err))
}

// keep notes that the managers do not go back from a failed release, and why.
func (o *Outcomes) keep(ctx context.Context, failed *api.Release, why string) error {
	return o.edit(ctx, failed, func(r *api.Release) { stay(r, why) })
}

// edit changes a failed release that is still to be rolled back.
func (o *Outcomes) edit(ctx context.Context, failed *api.Release, change func(*api.Release)) error {
	ctx = state.WithRequest(ctx, state.Request{Caller: leader.Caller, Message: "record the outcome of the release"})
	_, err := o.Store.Update(ctx, func(tx *store.Tx) error {
		r := store.Releases.Get(tx, failed.ID)
		if r == nil || !r.Atomic {
			return nil
		}
		r = r.Copy()
		change(r)
		_, err := store.Releases.Update(tx, r)
		return err
	})
	return err
}

func stay(r *api.Release, why string) {
	r.Atomic, r.Failure = false, plainText(display.CutBytes(r.Failure, maxText/2, "")+"; "+why)
}
