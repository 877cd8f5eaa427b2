package records

import (
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api/holdfast"
)

// Record is an object at rest. It is kept encoded, which takes a fraction of the memory, and gives the garbage collector
// nothing to follow. It is decoded for each reader.
type Record struct {
	ID      string
	Data    []byte // never changed; nil: the object does not exist
	Version uint64 // revision of the last change
}

// Exists reports whether there is an object.
func (r Record) Exists() bool { return r.Data != nil }

// Key identifies an object.
type Key struct {
	Kind holdfast.Kind
	ID   string
}

// Time converts a stored timestamp to a time, and nil to the zero time.
func Time(t *types.Timestamp) time.Time {
	if t == nil {
		return time.Time{}
	}
	return time.Unix(t.Seconds, int64(t.Nanos))
}
