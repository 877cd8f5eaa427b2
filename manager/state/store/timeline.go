package store

import (
	"iter"

	"holdfast/api/holdfast"
	"holdfast/internal/encoding/protofield"
)

// The numbers of more fields in the meta.
const (
	fieldCreatedVersion = 1000
	fieldSpecActor      = 1005
	fieldSpecMessage    = 1006
)

// SpecChange is a version of a spec, or the removal after one. Only Version decodes the object.
type SpecChange struct {
	Table    *AnyTable
	ID       string
	Revision uint64

	data    []byte
	removal *holdfast.Removal // set if this is the removal
}

// SpecChanges yields what is kept of the changes to the specs of a kind's objects, or of one object if id is not empty, in no order.
func (l Log) SpecChanges(t *AnyTable, id string) iter.Seq[SpecChange] {
	earlier := l.root.versions.ofKind(t.Kind())
	if id != "" {
		earlier = l.root.versions.ofObject(t.Kind(), id)
	}
	return func(yield func(SpecChange) bool) {
		made := func(id string, data []byte) bool {
			revision, _ := specAt(data)
			return revision > l.revision || yield(SpecChange{Table: t, ID: id, Revision: revision, data: data})
		}
		for v := range earlier {
			removal := SpecChange{Table: t, ID: v.ID, Revision: v.Until, data: v.Object, removal: v.Removal}
			if !made(v.ID, v.Object) || v.Removal != nil && v.Until <= l.revision && !yield(removal) {
				return
			}
		}
		txn := l.root.reader()
		if id != "" {
			if r := t.objects.get(txn, id); r.exists() {
				made(id, r.data)
			}
			return
		}
		for r := range t.objects.from(txn, "") {
			if !made(r.id, r.data) {
				return
			}
		}
	}
}

// Name returns the name that the object had.
func (c SpecChange) Name() string { return string(c.Table.objects.name(c.data)) }

// Action returns what happened to the object.
func (c SpecChange) Action() holdfast.Action {
	created, _ := protofield.Last(part(part(c.data, fieldMeta), fieldCreatedVersion), fieldFirst)
	switch {
	case c.removal != nil:
		return holdfast.Action_ACTION_REMOVE
	case created.Varint == c.Revision:
		return holdfast.Action_ACTION_CREATE
	}
	return holdfast.Action_ACTION_UPDATE
}

// By returns who made the change, and the reason that they gave.
func (c SpecChange) By() (actor, message string) {
	if c.removal != nil {
		return c.removal.Actor, c.removal.Message
	}
	meta := part(c.data, fieldMeta)
	return string(part(meta, fieldSpecActor)), string(part(meta, fieldSpecMessage))
}

// Version returns the version that the change has made or removed. Its Until is only set for a removal.
func (c SpecChange) Version() Version {
	v := Version{Object: c.Table.objects.decode(record{id: c.ID, data: c.Table.objects.essence(c.data)})}
	if c.removal != nil {
		v.Until, v.Removal = c.Revision, c.removal
	}
	return v
}
