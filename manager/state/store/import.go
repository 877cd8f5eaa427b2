package store

import (
	"time"

	"holdfast/api"
	"holdfast/manager/state"
)

// Import stores an object as the managers of a Docker swarm have it, in place of the one with the same ID. It keeps all fields, also those
// that would conflict with other objects here: the swarm has its own rules. Of the meta it keeps the times, and the version as the swarm's.
func (t *AnyTable) Import(tx *Tx, o state.Object) error {
	o = t.config.Kind.Copy(o)
	given, old := o.GetMeta(), t.Get(tx, o.GetID())
	var m api.Meta
	if old == nil {
		m = tx.createdMeta(t, tx.lastGeneration(t, o.GetID()))
	} else {
		m = tx.updatedMeta(t, old.GetMeta(), !old.SameSpec(o))
	}
	m.CreatedAt, m.UpdatedAt, m.SwarmVersion = given.CreatedAt, given.UpdatedAt, &api.Version{Index: given.Version.Index}
	o.SetMeta(m)
	return tx.record(t, state.Change{Kind: t.Kind(), Old: old, New: o})
}

// Follow notes that the store has everything up to an index of a Docker swarm's log once this transaction is applied. It happened at the
// given time, which becomes the transaction's, unless the clocks contradict that.
func (tx *Tx) Follow(index uint64, at time.Time) {
	tx.followed = index
	if at.After(tx.since) && at.Before(tx.now) {
		tx.now, tx.at = at, Timestamp(at)
	}
}

// Followed returns the index of a Docker swarm's log in the last applied transaction that had one, or 0.
func (s *MemoryStore) Followed() uint64 { return s.root.Load().followed }

// Changes returns what the transaction has changed so far.
func (tx *Tx) Changes() []state.Change { return tx.changelist() }
