package stackapi

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// A release is judged by all services of its stack, because a change of one can break another. This file finds the exception: a neighbor
// that the release leaves as it is, and that had been crashing before it.

// baseline is the stack as it was before the changes that a release is trying.
type baseline struct {
	log       store.Log
	services  []*subject
	succeeded *api.Release // the last release that has
	revision  uint64       // just before the changes
	at        time.Time    // when they were released
}

// excuseNeighbors sets subject.isExcused.
func (t *trial) excuseNeighbors(tx store.ReadTx, log store.Log, all releases) {
	b := baseline{log: log, services: t.services, succeeded: all.succeeded()}
	if b.succeeded == nil {
		return
	}
	b.begin(all, t.release)

	// If the change log no longer has that state, the present tasks may still tell.
	before, err := log.At(b.revision)
	if err != nil {
		before = tx
	}

	for _, s := range t.services {
		needsExcuse := !s.verdict.Converged || !s.count.Reached()
		s.isExcused = needsExcuse && b.isNeighbor(s) && b.hadCrashed(before, s.ID)
	}
}

// begin finds where the changes of a release begin. That is at an earlier release which has not succeeded, if this one repeats it or takes
// it back. The crashes since then may be the fault of that release.
func (b *baseline) begin(all releases, r *api.Release) {
	first, previous := r, b.succeeded
	for _, earlier := range all {
		if earlier.Number <= b.succeeded.Number || earlier.Number >= r.Number {
			continue
		}

		isRepeated := len(r.Digest) > 0 && bytes.Equal(earlier.Digest, r.Digest)
		if isRepeated || r.RollbackOf != 0 || b.keepsTasksOf(earlier, previous) {
			first = earlier
			break
		}
		previous = earlier
	}
	b.revision, b.at = first.Meta.CreatedVersion.Index-1, store.Time(first.Meta.CreatedAt)

	// The changes of Docker's clients are recorded only after they were made.
	for _, s := range b.services {
		if changed := s.Meta.SpecVersion.Index; first.Recorded && changed > previous.Meta.CreatedVersion.Index {
			b.revision = min(b.revision, changed-1)
		}
	}
}

// keepsTasksOf reports whether a service still has the tasks that a release has brought. previous is the release before that.
func (b *baseline) keepsTasksOf(r, previous *api.Release) bool {
	return slices.ContainsFunc(b.services, func(s *subject) bool {
		return b.hadItsTasks(s, r.Meta.CreatedVersion.Index) && !b.hadItsTasks(s, previous.Meta.CreatedVersion.Index)
	})
}

// specAt returns the spec that a service had at a revision, or nil. Restarts are left out, because a deployment restarts what is down.
func (b *baseline) specAt(s *subject, revision uint64) *api.ServiceSpec {
	o, _ := b.log.SpecAt(store.Services.AnyTable, s.ID, revision)
	earlier, isKnown := o.(*api.Service)
	if !isKnown {
		return nil
	}

	spec := earlier.Spec
	spec.Task.ForceUpdate = s.Spec.Task.ForceUpdate
	return &spec
}

func (b *baseline) hadItsTasks(s *subject, revision uint64) bool {
	spec := b.specAt(s, revision)
	return spec != nil && servicespec.SameTasksAndPorts(spec, &s.Spec)
}

// isChanged reports whether the release changes a service, or whether the last successful one had other tasks.
func (b *baseline) isChanged(s *subject) bool {
	before := b.specAt(s, b.revision)
	isSame := before != nil && servicespec.SameButForReplicas(before, &s.Spec) && !servicespec.OnlyScales(before, &s.Spec)
	return !isSame || !b.hadItsTasks(s, b.succeeded.Meta.CreatedVersion.Index)
}

// isNeighbor reports whether a service is neither changed, nor needed by one that is.
func (b *baseline) isNeighbor(s *subject) bool {
	if servicespec.IsJob(&s.Spec) || b.isChanged(s) {
		return false
	}

	// A deployment that only restarts a service is about that service.
	wasRestarted := s.Meta.SpecVersion.Index > b.revision
	if wasRestarted && !slices.ContainsFunc(b.services, b.isChanged) {
		return false
	}
	return !slices.ContainsFunc(b.dependentsOf(s), b.isChanged)
}

// dependentsOf returns the services that depend on one, directly or through others.
func (b *baseline) dependentsOf(s *subject) []*subject {
	found := []*subject{s}
	for i := 0; i < len(found); i++ {
		isNeeded := func(need *api.Dependency) bool {
			return strings.EqualFold(need.Service, found[i].Spec.Annotations.Name)
		}
		for _, other := range b.services {
			if slices.ContainsFunc(other.Spec.DependsOn, isNeeded) && !slices.Contains(found, other) {
				found = append(found, other)
			}
		}
	}
	return found[1:]
}

// hadCrashed reports whether a service has crashed between the last successful release and the changes. An earlier crash counts if the
// service had not recovered from it, as when that release has excused it too.
func (b *baseline) hadCrashed(before store.ReadTx, id string) bool {
	v := store.Services.Get(before, id).GetVerdict()
	hadNotRecovered := v != nil && !v.Converged

	for t := range find(before, store.Tasks, store.ByServiceID(id)) {
		crashedAt := store.Time(cmp.Or(t.EndedAt, t.Meta.CreatedAt)) // a successor is created when its predecessor has ended
		isRecent := hadNotRecovered || crashedAt.After(store.Time(b.succeeded.SucceededAt))
		if task.Current(t) && task.HasCrashed(t) && isRecent && !crashedAt.After(b.at) {
			return true
		}
	}
	return false
}
