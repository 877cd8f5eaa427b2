package versions

import (
	"maps"
	"slices"
	"time"

	"holdfast/api/holdfast"
	"holdfast/manager/state/store/internal/changelog"
	"holdfast/manager/state/store/internal/opaque"
	"holdfast/manager/state/store/internal/records"
)

// Editor makes the versions of the next root.
type Editor struct {
	Set
	copied bool // whether they no longer belong to the old root
}

// Editor returns an editor that begins with these versions, and never changes them.
func (s *Set) Editor() Editor { return Editor{Set: *s} }

func (e *Editor) edit() *Set {
	if !e.copied {
		e.lists = opaque.Wrap(opaque.Unwrap(e.lists).Copy())
		e.byKey = opaque.Wrap(opaque.Unwrap(e.byKey).Copy())
		e.used = maps.Clone(e.used)
		e.copied = true
	}
	return &e.Set
}

// Follow keeps what a revision replaces or removes. t is its transaction.
func (e *Editor) Follow(revision *changelog.Entry, t *holdfast.Transaction, limits *holdfast.VersionLimits) {
	for i, c := range revision.Changes {
		most := limits.GetPerObject()
		if own := t.Changes[i].MaxVersions; own > 0 {
			most = min(most, own)
		}
		e.keep(c, t, t.Changes[i].Purge, most)
	}
}

// keep keeps what a change replaces or removes, among at most most versions of the object. With purge, it forgets them all instead.
func (e *Editor) keep(c changelog.Change, t *holdfast.Transaction, purge bool, most uint64) {
	if c.Table.Kind.Passing || !c.Old.Exists() {
		return
	}
	kind, id, number := c.Table.Kind.Number, c.Old.ID, records.Generation(c.Old.Data)
	if purge && !c.New.Exists() {
		e.forget(kind, id)
		return
	}
	if c.New.Exists() && records.Generation(c.New.Data) == number {
		return
	}
	v := &holdfast.StoredVersion{Kind: kind, ID: id, Number: number, Until: t.Revision, Object: c.Table.Essence(c.Old.Data)}
	if !c.New.Exists() {
		v.Removal = &holdfast.Removal{At: t.At, Actor: t.Caller, Message: t.Message}
	}
	e.add(v, most)
}

// add adds a version, and drops the oldest ones of its object if that has more than most.
func (e *Editor) add(v *holdfast.StoredVersion, most uint64) {
	l := e.edit().open(v.Kind, v.ID)
	if most == 1 && v.Number > lastNumber(l.runs) { // or the version would be a difference from one that is dropped at once
		l.trim(0)
	}
	l.add(v)
	l.trim(most)
	l.close()
}

// forget drops all versions of an object.
func (e *Editor) forget(kind holdfast.Kind, id string) {
	l := e.edit().open(kind, id)
	l.trim(0)
	l.close()
}

// dropFrom drops the oldest version of the run with a base.
func (e *Editor) dropFrom(base *holdfast.StoredVersion) {
	l := e.edit().open(base.Kind, base.ID)
	l.drop(slices.IndexFunc(l.runs, func(r run) bool { return r.base == base }))
	l.close()
}

// Trim drops the oldest versions over the limit for their size, and those of objects that were removed too long ago. exists reports
// whether there is an object now. isPerKind says whether each kind has the limit for itself.
func (e *Editor) Trim(limits *holdfast.VersionLimits, isPerKind bool, now time.Time, exists func(holdfast.Kind, string) bool) {
	if limit := int(limits.Bytes); isPerKind { //nolint:gosec // limited by the rules for the cluster's spec
		e.trimEach(limit)
	} else {
		e.trimTogether(limit)
	}
	for v := e.OldestRemoval(); v != nil && IsOverdue(v, limits, now); v = e.OldestRemoval() {
		if e.LastNumber(v.Kind, v.ID) == v.Number && !exists(v.Kind, v.ID) {
			e.forget(v.Kind, v.ID)
			continue
		}
		opaque.Unwrap(e.edit().byKey).Delete(removalOf(v)) // the object came back after this removal
	}
}

// Result returns the versions after all edits.
func (e *Editor) Result() Set { return e.Set }

// IsOverdue reports whether the removal that ended a version was too long ago.
func IsOverdue(v *holdfast.StoredVersion, limits *holdfast.VersionLimits, now time.Time) bool {
	longest := time.Duration(limits.RemovedSeconds) * time.Second //nolint:gosec // limited by the rules for the cluster's spec
	return now.Sub(records.Time(v.Removal.At)) > longest
}
