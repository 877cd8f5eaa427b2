package store

import (
	"fmt"

	"holdfast/manager/state"
)

// record is an object at rest. It is kept encoded, which takes a fraction of the memory, and gives the garbage collector
// nothing to follow. It is decoded for each reader.
type record struct {
	id      string
	data    []byte // never changed; nil: the object does not exist
	version uint64 // revision of the last change
}

// exists reports whether there is an object.
func (r record) exists() bool { return r.data != nil }

// decode returns the object of a record.
func (t *tree) decode(r record) state.Object {
	o := t.empty()
	m, ok := o.(interface{ Unmarshal(data []byte) error })
	if !ok {
		panic(fmt.Sprintf("store: %T cannot be decoded", o))
	}
	if err := m.Unmarshal(r.data); err != nil { // impossible: the leader encoded it, and all that is stored or sent is authenticated
		panic(fmt.Sprintf("store: decode %s %s: %v", t.kind.Noun, r.id, err))
	}
	return o
}
