package stackapi

import (
	"slices"

	"holdfast/api"
	"holdfast/internal/manager/handlers/stackapi/internal/undo"
	"holdfast/internal/manager/rules/allocator"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// lineage knows how each release of a stack is taken back.
type lineage struct {
	stack    string
	releases releases
	log      store.Log
	isJudged bool                   // the managers find out whether releases succeed
	isExact  bool                   // every change becomes a release, as in a swarm that the cluster follows
	derived  map[uint64]*undoRecord // for the releases that have none stored, by their numbers
}

func newLineage(tx *store.Tx, stack string, all releases, follows bool) *lineage {
	isJudged := allocator.Enabled(tx) && hasEngine(tx)
	return &lineage{stack: stack, releases: all, log: tx.Committed(), isJudged: isJudged, isExact: follows, derived: map[uint64]*undoRecord{}}
}

// hasEngine reports whether an engine has joined the cluster. Without one, every release stays pending.
func hasEngine(tx store.ReadTx) bool {
	for n := range find(tx, store.Nodes, store.All()) {
		if kinds.IsWorker(n) {
			return true
		}
	}
	return false
}

// undoRecord is an api.ReleaseUndo that is not encoded.
type undoRecord struct {
	returnsTo  uint64
	onlyScales bool
	changes    *api.ReleaseChanges
}

// before returns the state before the release, with the mounts that services have used since.
func (u *undoRecord) before(hasRunWith func(string, *api.Mount) bool) *api.StackState {
	return undo.KeepUsedMounts(u.changes.Before, u.changes.Replaced, hasRunWith)
}

// newRecord returns the record of a release that has made a step, and has replaced another. It returns nil if there is no release to
// return to, or if it is not known what a failed one has changed.
func (l *lineage) newRecord(r, replaced *api.Release, s *step) *undoRecord {
	base := l.withoutScalings(replaced)
	if base == nil {
		return nil
	}
	if r.Recorded && undo.OnlyScales(undo.Between(s.from, s.to)) {
		before := s.from
		if scaling := l.recordOf(replaced); base != replaced && scaling != nil {
			before = undo.TakeBack(scaling.changes, before)
		}
		return &undoRecord{returnsTo: base.Number, onlyScales: true, changes: undo.Between(before, s.to)}
	}

	returnsTo, before := base.Number, s.before(nil)
	if !l.hasWorked(base) {
		failed := l.recordOf(base)
		if failed == nil {
			return nil
		}
		returnsTo = failed.returnsTo
		if s.wasStable && r.RollbackOf == 0 { // somebody has repaired the stack, or it has recovered
			if c := undo.Between(before, s.to); !undo.IsEmpty(c) {
				return &undoRecord{returnsTo: returnsTo, changes: c}
			}
		}
		changes := &api.ReleaseChanges{Before: failed.before(s.hasRunWith), After: failed.changes.After}
		before = s.before(changes)
		if r.RollbackOf == 0 { // the failed release may have renamed a service, whose tasks can only be found by the new name
			before = undo.KeepUsedMounts(before, s.from.Services, s.hasRunWith)
		}
		before = undo.TakeBack(changes, before)
	}
	if r.RollbackOf != 0 { // it has just left the mounts of a failed release on purpose
		return &undoRecord{returnsTo: returnsTo, changes: undo.Between(before, s.to)}
	}
	c := undo.Between(undo.KeepUsedMounts(before, s.from.Services, s.hasRunWith), s.to)
	// A task may still start with one of the other mounts, if this release has kept it.
	c.Replaced = map[string]*api.ServiceSpec{}
	for name, spec := range s.from.Services {
		if len(undo.OtherMounts(c.Before.Services[name], spec)) > 0 {
			c.Replaced[name] = spec
		}
	}
	return &undoRecord{returnsTo: returnsTo, changes: c}
}

// recordOf returns the record of a release, or nil. If none is stored, it is derived from the history, as far as that is kept.
func (l *lineage) recordOf(r *api.Release) *undoRecord {
	if u := decodeUndo(r.Undo); u != nil {
		return u
	}
	u, isKnown := l.derived[r.Number]
	if !isKnown {
		if replaced := l.replacedBy(r); replaced != nil {
			if s := l.pastStep(replaced, r); s != nil {
				u = l.newRecord(r, replaced, s)
			}
		}
		l.derived[r.Number] = u
	}
	return u
}

// pastStep returns the step of a stored release, or nil if the history no longer shows it.
func (l *lineage) pastStep(replaced, r *api.Release) *step {
	since := replaced.Meta.CreatedVersion.Index
	revision := min(r.Meta.CreatedVersion.Index, l.log.Revision()) // a dry run may have recorded the release in this transaction
	to := pastSnapshot(l.log, l.stack, revision)
	if to == nil {
		return nil
	}
	if r.Recorded && l.log.Check(since) == nil {
		if s := dockerStep(l.log, l.stack, since, to); s != nil {
			return s
		}
	}
	from := pastSnapshot(l.log, l.stack, revision-1)
	// While the cluster has followed a swarm, even a release of ctl was stored only after its changes.
	isAfterItsChanges := r.Recorded || from != nil && r.Created+r.Updated+r.Removed > 0 && from.hasSameVersions(to)
	if isAfterItsChanges {
		from = pastSnapshot(l.log, l.stack, since)
	}
	request, err := deployedRequest(r)
	if from == nil || err != nil {
		return nil
	}
	deploys := func(name string) bool { return !r.Recorded && serviceIn(request, name) != nil }
	return stepBetween(l.log, from, to, store.Time(r.Meta.CreatedAt), deploys)
}

// replacedBy returns the release that was deployed when another one was created, or nil if there was none or it was removed.
func (l *lineage) replacedBy(r *api.Release) *api.Release {
	if replaced := l.releases.find(r.Number - 1); replaced != nil && !replaced.Uninstalled {
		return replaced
	}
	return nil
}

// withoutScalings returns a release, or the one before it if it only records scaling. r may be nil.
func (l *lineage) withoutScalings(r *api.Release) *api.Release {
	switch {
	case r == nil || !r.Recorded:
		return r
	case r.Undo != nil && r.Undo.OnlyScales:
		return l.releases.find(r.Undo.ReturnsTo)
	case r.Undo != nil:
		return r
	}
	if u := l.recordOf(r); u != nil && u.onlyScales {
		return l.releases.find(u.returnsTo)
	}
	return r
}

// isScaling reports whether a release only records scaling.
func (l *lineage) isScaling(r *api.Release) bool { return l.withoutScalings(r) != r }

// hasWorked reports whether a rollback may return to a release.
func (l *lineage) hasWorked(r *api.Release) bool {
	switch {
	case r == nil || r.Uninstalled || r.Failure != "" || r.NeverPromoted || r.Aborted:
		return false
	case r.SucceededAt != nil || !l.isJudged:
		return true
	// It was replaced while it was pending. An operator's way back must not be undone for that. Nor must a change through Docker's API,
	// since the same change through ctl is no release at all.
	case r.RollbackOf != 0:
		return l.hasWorked(l.withoutScalings(l.releases.find(r.RollbackOf)))
	case r.Recorded:
		return l.hasWorked(l.withoutScalings(l.replacedBy(r)))
	}
	return false
}

// lastThatWorked returns the newest release before another to which a rollback may return, or nil. Only a release without a record needs
// this search.
func (l *lineage) lastThatWorked(before *api.Release) *api.Release {
	for _, r := range slices.Backward(l.releases) {
		if r.Number < before.Number && l.hasWorked(r) && l.hasWorked(l.withoutScalings(r)) {
			return r
		}
	}
	return nil
}
