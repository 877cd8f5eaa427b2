package store

import (
	"time"

	"holdfast/internal/model/errcode"
	"holdfast/manager/state/store/internal/pipeline"
)

// MaxSkew is how far a stored time may be ahead of the leader's clock before it counts as wrong. Clocks that are synchronized differ by
// far less.
const MaxSkew = 5 * time.Second

// IsFuture reports whether a stored time of a past event must have come from a wrong clock.
func IsFuture(stored, now time.Time) bool { return stored.Sub(now) > MaxSkew }

// stamp returns the time of the next transaction, and whether it may be wrong. A small difference between the clocks of two leaders does
// not make the time go back. A large one does, so that one wrong time does not outlast the fault.
func (s *MemoryStore) stamp(h *pipeline.Head) (now time.Time, distrusted bool) {
	now = s.opts.Clock().Round(0) // drop the monotonic time, which would hide a step back
	distrusted = s.opts.Distrusts != nil && s.opts.Distrusts(now)
	if distrusted {
		s.distrusted.Store(h.Revision + 1)
	}
	if now.Before(h.At) && !IsFuture(h.At, now) {
		now = h.At
	}
	return now, distrusted
}

// ClockIsTrusted reports whether Now may be used for a decision that cannot be undone.
func (tx *Tx) ClockIsTrusted() bool { return !tx.distrusted }

// Confirmed returns the result of Options.Confirmed for a node. It is zero if the leader has not heard that node yet.
func (tx *Tx) Confirmed(nodeID string) time.Time {
	if tx.store.opts.Confirmed == nil {
		return tx.now
	}
	return tx.store.opts.Confirmed(nodeID)
}

// HasPassed reports whether a time has certainly passed. It is false while the leader's clock may be wrong.
func (tx *Tx) HasPassed(at time.Time) bool { return !tx.distrusted && at.Before(tx.now) }

// Backdate replaces the times in an object's meta that are in the future with the time of the transaction. It does nothing if the object
// was created in the past, and its spec was last changed in the past.
func (t *AnyTable) Backdate(tx *Tx, id string) error {
	old := t.Get(tx, id)
	if old == nil {
		return errcode.NotFound.New().On(t.Noun(), id)
	}
	m := old.GetMeta()
	created, changed := IsFuture(Time(m.CreatedAt), tx.now), IsFuture(Time(SpecAt(&m)), tx.now)
	if !created && !changed {
		return nil
	}
	m = tx.updatedMeta(t, m, false)
	if created {
		m.CreatedAt = tx.at
	}
	if changed {
		m.SpecAt = nil // it is the same as updated_at
	}
	o := t.config.Kind.Copy(old)
	o.SetMeta(m)
	return t.store(tx, old, o)
}
