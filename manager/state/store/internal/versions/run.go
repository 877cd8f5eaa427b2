package versions

import (
	"iter"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"holdfast/api/holdfast"
	"holdfast/manager/state/store/internal/records"
)

// Version is a version in a Set. Its object is put together only for a reader who asks for it.
type Version struct {
	Number, Until uint64

	base       *holdfast.StoredVersion
	difference reader // from the object of base; empty if this is the base
	size, head uint64 // of the object, and of its records.Head; only with a difference
}

// ID returns the ID of the object.
func (v Version) ID() string { return v.base.ID }

// Removal returns the removal that has ended the version, or nil.
func (v Version) Removal() *holdfast.Removal {
	if v.isBase() {
		return v.base.Removal
	}
	return nil
}

func (v Version) isBase() bool { return len(v.difference) == 0 }

// Object returns the encoded object. Nobody may change it. It may be put together in a buffer, and is then valid until that is used again.
func (v Version) Object(buffer *[]byte) []byte { return v.first(v.size, buffer) }

// Head is like Object, but may lack the fields after records.Head. So it costs no more for a resource with a large value.
func (v Version) Head(buffer *[]byte) []byte { return v.first(v.head, buffer) }

func (v Version) first(bytes uint64, buffer *[]byte) []byte {
	if v.isBase() {
		return v.base.Object
	}
	*buffer = rebuild(*buffer, v.base.Object, v.difference, bytes)
	return *buffer
}

// Stored returns the version as it was added. See Object for the buffer.
func (v Version) Stored(buffer *[]byte) holdfast.StoredVersion {
	stored := *v.base
	stored.Number, stored.Until, stored.Object, stored.Removal = v.Number, v.Until, v.Object(buffer), v.Removal()
	return stored
}

// storedSize returns the size of Stored, which is what the limits count.
func (v Version) storedSize() int {
	if v.isBase() {
		return v.base.Size()
	}
	const tag = 1
	rest := holdfast.StoredVersion{Kind: v.base.Kind, ID: v.base.ID, Number: v.Number, Until: v.Until}
	return rest.Size() + tag + protowire.SizeBytes(int(v.size)) //nolint:gosec // it was a length
}

// run holds successive versions of an object that have the same budget. It never changes. Only the first version is whole. The later ones
// are differences from it, which mostly take a fraction of the memory, and give the garbage collector nothing to follow.
//
// Where runs begin differs between members, and has no effect on any result.
type run struct {
	base  *holdfast.StoredVersion // the first version; it identifies the run
	later *differences            // nil if there is no other version
}

// differences has the versions of a run after its first.
type differences struct {
	data          []byte // oldest first; see run.next
	number, until uint64 // of the newest version
	count         int32  // in data
	baseIsOut     bool   // the first version was dropped, and only serves these
}

// fullRun is the size of differences from which a run takes no more, unless its base is larger. Each new version copies them.
const fullRun = 2 << 10

func (r run) hasBase() bool { return r.later == nil || !r.later.baseIsOut }

func (r run) count() (n int) {
	if r.hasBase() {
		n++
	}
	if r.later != nil {
		n += int(r.later.count)
	}
	return n
}

// newest returns the number and the end of the newest version.
func (r run) newest() (number, until uint64) {
	if r.later == nil {
		return r.base.Number, r.base.Until
	}
	return r.later.number, r.later.until
}

// with returns the run with a newer version. ok is false if that must begin a run of its own.
func (r run) with(v *holdfast.StoredVersion) (_ run, ok bool) {
	var later differences
	if r.later != nil {
		later = *r.later
	}
	_, until := r.newest()
	isPlain := v.Removal == nil && len(v.XXX_unrecognized) == 0 && len(r.base.XXX_unrecognized) == 0
	isFull := len(later.data) >= max(fullRun, len(r.base.Object))
	if !isPlain || isFull || v.Until <= until || len(v.Object) == 0 {
		return r, false
	}

	var steps, header [256]byte // on the stack
	difference, ok := appendDifference(steps[:0], r.base.Object, v.Object)
	if !ok {
		return r, false
	}
	front := appendNumbers(header[:0], v.Number-r.base.Number, v.Until-r.base.Until,
		length(v.Object), length(records.Head(v.Object)), length(difference))
	later.data = slices.Concat(later.data, front, difference)
	later.number, later.until, later.count = v.Number, v.Until, later.count+1
	return run{r.base, new(later)}, true
}

// next reads a version that with has added.
func (r run) next(data *reader) Version {
	return Version{
		base: r.base, Number: r.base.Number + data.number(), Until: r.base.Until + data.number(),
		size: data.number(), head: data.number(), difference: data.bytes(),
	}
}

func (r run) oldest() Version {
	if r.hasBase() {
		return Version{base: r.base, Number: r.base.Number, Until: r.base.Until}
	}
	return r.next(new(reader(r.later.data)))
}

// withoutOldest returns a run that has several versions without the oldest of them.
func (r run) withoutOldest() run {
	later := *r.later
	if later.baseIsOut {
		r.next((*reader)(&later.data))
		later.count--
	}
	later.baseIsOut = true
	return run{r.base, &later}
}

// all yields the versions of some runs, oldest first.
func all(runs []run) iter.Seq[Version] {
	return func(yield func(Version) bool) {
		for _, r := range runs {
			if r.hasBase() && !yield(r.oldest()) {
				return
			}
			if r.later == nil {
				continue
			}
			for data := reader(r.later.data); len(data) > 0; {
				if !yield(r.next(&data)) {
					return
				}
			}
		}
	}
}
