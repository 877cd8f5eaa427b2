package store

import (
	"iter"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/id"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/indexes"
	"holdfast/manager/state/store/internal/lazymap"
)

// Create adds an object. It generates an ID if there is none, and sets Meta. The store keeps a copy of o and returns
// that copy. It fails with errkind.Exists if the ID or a unique name is taken.
func (t *AnyTable) Create(tx *Tx, o state.Object) (state.Object, error) {
	o = t.config.Kind.Copy(o)
	last := uint64(0)
	switch id := o.GetID(); {
	case id == "":
		o.SetID(t.newID(tx)) // nothing has it
	case t.Get(tx, id) != nil:
		return nil, errkind.New(errkind.Exists, "already exists").On(t.Noun(), id)
	case tx.removed(t.Kind(), id):
		return nil, errkind.New(errkind.Exists, "was removed in this transaction").On(t.Noun(), id)
	default:
		last = tx.lastGeneration(t, id)
	}
	if err := t.checkName(tx, o); err != nil {
		return nil, err
	}
	o.SetMeta(tx.createdMeta(t, last))
	return o, t.store(tx, nil, o)
}

func (t *AnyTable) newID(tx *Tx) string {
	if t.config.Kind.RandomIDs || tx.request.Origin == holdfast.Origin_ORIGIN_DOCKER { // users of docker name objects by the first characters
		return id.Scatter(tx.newID())
	}
	return tx.newID()
}

// Update replaces an object. It fails with errkind.OutOfSequence unless o.Meta.Version is that of the stored object. If
// nothing differs, it does nothing. The store keeps a copy of o and returns that copy.
func (t *AnyTable) Update(tx *Tx, o state.Object) (state.Object, error) {
	old := t.Get(tx, o.GetID())
	if old == nil {
		return nil, errcode.NotFound.New().On(t.Noun(), o.GetID())
	}
	given, present := o.GetMeta(), old.GetMeta()
	if seen, now := given.Version.Index, present.Version.Index; seen != now {
		return nil, outOfSequence(errcode.ObjectChanged, "meta.version", seen, now, now).On(t.Noun(), o.GetID())
	}
	o = t.config.Kind.Copy(o)
	o.SetMeta(present)
	if o.Equal(old) {
		return old, nil
	}
	if err := t.checkName(tx, o); err != nil {
		return nil, err
	}
	o.SetMeta(tx.updatedMeta(t, present, !old.SameSpec(o)))
	return o, t.store(tx, old, o)
}

// Delete removes an object and returns it. It fails with errkind.NotFound if there is none.
func (t *AnyTable) Delete(tx *Tx, id string) (state.Object, error) {
	old := t.Get(tx, id)
	if old == nil {
		return nil, errcode.NotFound.New().On(t.Noun(), id)
	}
	return old, tx.record(t, state.Change{Kind: t.Kind(), Old: old})
}

// Purge forgets the earlier versions of an object's spec. It has an effect only in a transaction that removes the object.
func (t *AnyTable) Purge(tx *Tx, id string) {
	tx.purged = lazymap.With(tx.purged, t.objects.Key(id), true)
}

// CheckSpecVersion fails with errkind.OutOfSequence if the spec of o has changed after revision seen, which a new spec
// is based on. Changes to the rest of the object are allowed.
func (t *AnyTable) CheckSpecVersion(o state.Object, seen uint64) error {
	m := o.GetMeta()
	if m.SpecVersion.Index <= seen && seen <= m.Version.Index {
		return nil
	}
	return outOfSequence(errcode.SpecChanged, "version", seen, m.SpecVersion.Index, m.Version.Index).On(t.Noun(), o.GetID())
}

func (t *AnyTable) store(tx *Tx, old, o state.Object) error {
	if t.config.Kind.Since > 1 {
		if err := tx.Needs(t.config.Kind.Since, t.Noun()+"s"); err != nil {
			return err
		}
	}
	if err := t.checkUnique(tx, old, o); err != nil {
		return err
	}
	return tx.record(t, state.Change{Kind: t.Kind(), Old: old, New: o})
}

// checkUnique fails with errkind.Exists if another object has a value that only one can have.
func (t *AnyTable) checkUnique(tx *Tx, old, o state.Object) error {
	for _, f := range t.kept {
		if !f.Unique {
			continue
		}
		var had []string
		if old != nil {
			had = f.Values(old)
		}
		for _, v := range f.Values(o) {
			if slices.Contains(had, v) {
				continue
			}
			if other, id := tx.Holder(f.Name, v); other != nil && id != o.GetID() {
				e := errkind.New(errkind.Exists, "%s is already used by %s %s", v, other.Noun(), id)
				e.Field = f.Name
				return e.On(t.Noun(), o.GetID())
			}
		}
	}
	return nil
}

// Holder returns the ID of the object that has a value in a unique field, and its table, or nil if there is none.
func (tx *Tx) Holder(field, value string) (t *AnyTable, id string) {
	for _, t := range tables {
		if f := t.index(field); f != nil && f.Unique {
			for id := range t.having(tx, field, value) {
				return t, id
			}
		}
	}
	return nil, ""
}

func (t *AnyTable) checkName(tx *Tx, o state.Object) error {
	name := t.config.Kind.Name(o)
	if !t.config.Kind.UniqueNames || name == "" {
		return nil
	}
	for id := range t.having(tx, kinds.FieldName, strings.ToLower(name)) {
		if id != o.GetID() {
			return errcode.NameTaken.At(t.config.Kind.Annotations+".name", name, id).
				WithHint("choose another name, or remove the existing object first").On(t.Noun(), name)
		}
	}
	return nil
}

// having yields the IDs of the objects with a value in an index. It decodes no object.
func (t *AnyTable) having(tx *Tx, index, value string) iter.Seq[string] {
	begin := indexes.Value(slices.IndexFunc(t.kept, func(f *field) bool { return f.Name == index }), value)
	return func(yield func(string) bool) {
		for _, id := range tx.ahead.Having(t.Kind(), begin) {
			if !yield(id) {
				return
			}
		}
		for key := range tx.root.keys.From(t.objects, begin+"\x00") {
			if id := string(indexes.IDIn(key)); tx.ahead.At(t.objects.Key(id)) == nil && !yield(id) {
				return
			}
		}
	}
}

// CountHeld returns how many values of a unique field begin with a prefix, in all objects of a root. It decodes no object.
func CountHeld(tx ReadTx, field, prefix string) (n uint64) {
	for _, t := range tables {
		at := slices.IndexFunc(t.kept, func(f *kinds.Field[kinds.Object]) bool { return f.Name == field && f.Unique })
		if at < 0 {
			continue
		}
		for range tx.view().root.keys.From(t.objects, indexes.Value(at, prefix)) {
			n++
		}
	}
	return n
}

// outOfSequence returns the error for a change that was made from the revision seen, though its subject has changed since.
func outOfSequence(code errcode.Code, field string, seen, changed, now uint64) *errkind.Error {
	e := code.At(field, seen, changed).WithHint("read the object again and repeat the change")
	e.Seen, e.Now = seen, now
	return e
}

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
