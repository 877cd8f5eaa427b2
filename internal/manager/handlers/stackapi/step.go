package stackapi

import (
	"maps"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/handlers/stackapi/internal/undo"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// step is what one release itself has done to a stack.
type step struct {
	from, to *api.StackState
	// working has the specs that take the place of those in from, because their updates had failed or were not promoted.
	working    map[string]*api.ServiceSpec
	hasRunWith func(service string, m *api.Mount) bool
	// wasStable means that the whole stack worked before the step, whatever had become of its last release.
	wasStable bool
}

// stepBetween returns the step from one snapshot to another. deploys reports whether the release has a service in its file. It takes over
// the unfinished update of such a service, even if it does not change the spec.
func stepBetween(log store.Log, from, to *snapshot, at time.Time, deploys func(service string) bool) *step {
	s := &step{from: from.state(), to: to.state(), working: from.working(log), hasRunWith: from.hasRunWith, wasStable: from.isStable(at)}
	maps.DeleteFunc(s.working, func(name string, _ *api.ServiceSpec) bool {
		return !deploys(name) && s.from.Services[name].Equal(s.to.Services[name])
	})
	return s
}

// before returns what has really run before the step. The services that still have their tasks from a failed release keep these, since
// that release's own record takes them back more exactly. failed is what that release has changed, or nil.
func (s *step) before(failed *api.ReleaseChanges) *api.StackState {
	before := *s.from
	before.Services = maps.Clone(before.Services)
	for name, working := range s.working {
		now := before.Services[name]
		if now == nil {
			continue
		}

		isFromFailed := sameButForData(now, failed.GetAfter().GetServices()[name]) && !sameTasks(failed, name)
		if !isFromFailed {
			before.Services[name] = working
		}
	}
	return &before
}

// sameTasks reports whether a release has changed a service, but not its tasks.
func sameTasks(c *api.ReleaseChanges, service string) bool {
	before, after := c.Before.GetServices()[service], c.After.GetServices()[service]
	return before != nil && after != nil && servicespec.SameTasksAndPorts(before, after)
}

// dockerStep returns what Docker's clients have done to a stack after a revision, up to a snapshot. Changes through ctl are no part of it.
// It returns nil if the log has no such change.
func dockerStep(log store.Log, stack string, after uint64, now *snapshot) *step {
	var changes []*api.ReleaseChanges
	s := &step{to: now.state(), working: map[string]*api.ServiceSpec{}, hasRunWith: now.hasRunWith}
	isKnown := map[string]bool{}
	for revision := range log.ThroughDocker(after) {
		if revision.Revision > now.tx.Revision() {
			break
		}
		then, err := log.At(revision.Revision - 1)
		if err != nil || !slices.ContainsFunc(revision.Changes, func(c state.Change) bool { return slices.Contains(changed(c), stack) }) {
			continue
		}
		if len(changes) == 0 {
			s.wasStable = takeSnapshot(then, stack).isStable(revision.At)
		}
		from, to := ofRevision(then, stack, revision.Changes)
		c := undo.Between(from.state(), to.state())
		for name, spec := range from.working(log) {
			if c.Before.Services[name] != nil && !isKnown[name] {
				s.working[name] = spec
			}
		}
		for name := range c.After.Services {
			isKnown[name] = true
		}
		changes = append(changes, c)
	}
	if len(changes) == 0 {
		return nil
	}
	// A service may have been rolled back automatically already, so its present spec does not show what was deployed.
	for _, c := range changes {
		s.to = undo.TakeBack(&api.ReleaseChanges{Before: c.After, After: c.Before}, s.to)
	}
	s.from = s.to
	for _, c := range slices.Backward(changes) {
		s.from = undo.TakeBack(c, s.from)
	}
	return s
}

// ofRevision returns the services and networks of a stack that one revision has changed, before and after it.
func ofRevision(then store.ReadTx, stack string, changes []state.Change) (from, to *snapshot) {
	from, to = newSnapshot(then), newSnapshot(then)
	for _, c := range changes {
		switch c.Object().(type) {
		case *api.Service, *api.Network:
		default:
			continue
		}
		if c.Old != nil && c.Old.Annotated().Labels[store.StackLabel] == stack {
			from.add(c.Old)
		}
		if c.New != nil && c.New.Annotated().Labels[store.StackLabel] == stack {
			to.add(c.New)
		}
	}
	return from, to
}

// pastSnapshot returns a stack as it was at a revision, or nil if that is no longer known.
func pastSnapshot(log store.Log, stack string, revision uint64) *snapshot {
	if then, err := log.At(revision); err == nil {
		return takeSnapshot(then, stack)
	}
	now, err := log.At(log.Revision())
	if err != nil || revision > log.Revision() {
		return nil
	}
	// The versions of specs are kept for longer than the log.
	s := newSnapshot(now)
	for _, t := range []*store.AnyTable{store.Services.AnyTable, store.Networks.AnyTable, store.Secrets.AnyTable, store.Configs.AnyTable} {
		for _, id := range log.ChangedSpecs(t, 0) {
			isOfStack := func(o state.Object) bool { return o != nil && o.Annotated().Labels[store.StackLabel] == stack }
			switch o, known := log.SpecAt(t, id, revision); {
			case !known && isOfStack(t.Get(now, id)):
				return nil
			case isOfStack(o):
				s.add(o)
			}
		}
	}
	return s
}
