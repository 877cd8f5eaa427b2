package usage

import (
	"maps"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire/protofield"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/lazymap"
	"holdfast/manager/state/store/internal/records"
)

const (
	// DefaultQuota is the limit for the size of all resources if the cluster's spec sets none.
	DefaultQuota = 256 << 20
	// resourceOverhead stands for the memory that a resource's ID, meta and index keys take.
	resourceOverhead = 512

	// A lease is a small resource with a time to live, such as a leadership or a session. Each kind can have some of them beyond any
	// quota, so that a program that fills the store does not stop the elections of all others.
	maxLeaseBytes = 4 << 10
	leaseReserve  = 4 << 20
)

// IsLease reports whether a resource is small and has a time to live.
func IsLease(r *api.Resource) bool {
	return r.TTL.Size() > 0 && resourceOverhead+ContentOf(r) <= maxLeaseBytes
}

// ContentOf returns the size of what clients store in a resource. What a deletion adds does not count, so that no quota refuses one.
func ContentOf(r *api.Resource) int {
	bytes := r.Annotations.Size() + r.Payload.Size() + r.Status.Size() + len(r.Owner)
	for _, name := range r.Finalizers {
		if name != kinds.ChildrenFinalizer {
			bytes += len(name)
		}
	}
	return bytes
}

// size is the size of some resources, or a change of that size.
type size struct {
	all, leases int // in bytes
	resources   int
}

func (s size) plus(other size) size {
	return size{s.all + other.all, s.leases + other.leases, s.resources + other.resources}
}

// isGrowth reports whether a change needs room in a quota. A lease that becomes permanent does, since it may have come from the reserve.
func (s size) isGrowth() bool { return s.all > 0 || s.all > s.leases }

// Usage has the size and the number of the resources of each kind, by its name in lower case. The zero value is empty.
type Usage struct {
	total  int
	byKind map[string]size
}

// Clone returns a copy that may be changed.
func (u Usage) Clone() Usage { return Usage{u.total, maps.Clone(u.byKind)} }

// count adds a resource, or subtracts it if sign is -1. content is the result of ContentOf. The meta does not count, so that an update
// with a value of the same size never grows.
func (u *Usage) count(kind string, content int, expires bool, sign int) {
	bytes := resourceOverhead + content
	s := size{all: sign * bytes, resources: sign}
	if expires && bytes <= maxLeaseBytes {
		s.leases = s.all
	}
	u.add(kind, s)
}

func (u *Usage) add(kind string, s size) {
	u.total += s.all
	s = s.plus(u.byKind[kind])
	if s == (size{}) {
		delete(u.byKind, kind)
		return
	}
	u.byKind = lazymap.With(u.byKind, kind, s)
}

// CountEncoded is count for a stored resource, which may not exist.
func (u *Usage) CountEncoded(r records.Record, sign int) {
	if !r.Exists() {
		return
	}

	content, expires := 0, false
	for f := range protofield.All(r.Data) { //nolint:errcheck // the leader has encoded it, so it is well-formed
		switch f.Number {
		case records.FieldResourceAnnotations, records.FieldResourcePayload, records.FieldResourceStatus, records.FieldResourceOwner:
			content += len(f.Bytes)
		case records.FieldResourceFinalizers:
			if string(f.Bytes) != kinds.ChildrenFinalizer {
				content += len(f.Bytes)
			}
		case records.FieldResourceTTL:
			expires = len(f.Bytes) > 0
		}
	}
	u.count(records.KindOfResource(r.Data), content, expires, sign)
}

// Follow counts the changes of a transaction.
func (u *Usage) Follow(changes []state.Change) {
	count := func(o state.Object, sign int) {
		if r, ok := o.(*api.Resource); ok {
			u.count(strings.ToLower(r.Kind), ContentOf(r), r.TTL.Size() > 0, sign)
		}
	}
	for _, c := range changes {
		count(c.Old, -1)
		count(c.New, 1)
	}
}

// IsEmpty reports whether no kind has a size.
func (u Usage) IsEmpty() bool { return len(u.byKind) == 0 }

// Bytes returns the size of all resources.
func (u Usage) Bytes() uint64 { return unsigned(u.total) }

// CountAll returns the number of all resources.
func (u Usage) CountAll() (n int) {
	for _, s := range u.byKind {
		n += s.resources
	}
	return n
}

// Count returns the number of resources of a kind, whose name must be in lower case.
func (u Usage) Count(kind string) int { return u.byKind[kind].resources }
