package timeleft

import (
	"iter"
	"time"

	"github.com/tidwall/btree"

	"holdfast/api/holdfast"
	"holdfast/manager/state/store/internal/changelog"
	"holdfast/manager/state/store/internal/opaque"
	"holdfast/manager/state/store/internal/records"
)

// Records has the records of how much of a resource's time to live remains, by the resource's ID. They are part of the root, but of no
// revision. The zero value is empty.
type Records struct {
	byID opaque.Tree[timeLeft]
}

type timeLeft struct {
	spec uint64
	left time.Duration
}

func (t Records) get(id string) (timeLeft, bool) {
	byID := opaque.Unwrap(t.byID)
	if byID == nil {
		return timeLeft{}, false
	}
	return byID.Get(id)
}

// All yields the records in the order of their IDs.
func (t Records) All() iter.Seq[*holdfast.TimeLeft] {
	return func(yield func(*holdfast.TimeLeft) bool) {
		if byID := opaque.Unwrap(t.byID); byID != nil {
			byID.Scan(func(id string, r timeLeft) bool {
				return yield(&holdfast.TimeLeft{ID: id, SpecVersion: r.spec, Nanoseconds: int64(r.left)})
			})
		}
	}
}

// clone returns a copy that may be changed.
func (t Records) clone() Records {
	byID := opaque.Unwrap(t.byID)
	if byID == nil {
		return Records{opaque.Wrap(&btree.Map[string, timeLeft]{})}
	}
	return Records{opaque.Wrap(byID.Copy())}
}

func (t Records) set(r holdfast.TimeLeft) {
	byID := opaque.Unwrap(t.byID)
	if r.Nanoseconds <= 0 {
		byID.Delete(r.ID)
		return
	}
	byID.Set(r.ID, timeLeft{spec: r.SpecVersion, left: time.Duration(r.Nanoseconds)})
}

// After returns the records after a log entry, which has made some revisions and may have records of its own. resource returns a
// resource as it is after the entry.
func (t Records) After(done []*changelog.Entry, own []holdfast.TimeLeft, resource func(id string) records.Record) Records {
	var removed []string
	for _, e := range done {
		for i := range e.Changes {
			if c := &e.Changes[i]; c.Table.HasResources() && !c.New.Exists() {
				if t.Has(c.Old.ID) {
					removed = append(removed, c.Old.ID)
				}
			}
		}
	}
	if len(removed)+len(own) == 0 {
		return t
	}
	next := t.clone()
	for _, id := range removed {
		opaque.Unwrap(next.byID).Delete(id)
	}
	for _, r := range own {
		// A record can overtake the transaction that it belongs to, and another leader may use that revision for another spec.
		if spec, _ := records.SpecAt(resource(r.ID).Data); spec == r.SpecVersion || r.Nanoseconds == 0 {
			next.set(r)
		}
	}
	return next
}

// Of returns the time left for a resource whose spec is of a revision. ok is false if there is no record for that spec.
func (t Records) Of(id string, spec uint64) (left time.Duration, ok bool) {
	r, ok := t.get(id)
	return r.left, ok && r.spec == spec
}

// Has reports whether a resource has a record.
func (t Records) Has(id string) bool {
	_, ok := t.get(id)
	return ok
}

// Fill adds a record to a set that nobody reads yet.
func (t *Records) Fill(r holdfast.TimeLeft) {
	if opaque.Unwrap(t.byID) == nil {
		*t = t.clone()
	}
	t.set(r)
}
