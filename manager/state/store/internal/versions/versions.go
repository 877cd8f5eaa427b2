package versions

import (
	"encoding/binary"
	"iter"
	"strings"

	"github.com/tidwall/btree"

	"holdfast/api/holdfast"
	"holdfast/manager/state/store/internal/opaque"
)

// Set has the earlier specs of objects: each object as it was before its spec was replaced, or before it was removed. They are
// part of the root, apart from the change log: changes of a status add nothing, and displace nothing.
//
// Each version is in a run, in the list of its object. Each run is also under a key that orders it by its budget and by the age of its
// oldest version. A version whose object was removed begins a run, and is also under a key for the age of the removal.
type Set struct {
	// lists has the runs of each object, oldest first. A list in the tree never changes. A key for each version would make this tree a
	// hundred times as large, and every update copies a path of it.
	lists opaque.Tree[[]run]
	byKey opaque.Tree[kept]
	count int
	bytes int
	used  map[budget]int // bytes of each budget that has versions
}

// kept is the base of a run, as a value in the tree. It hides the message's Copy: with that, the tree would copy the values whenever it
// copies its nodes.
type kept struct{ *holdfast.StoredVersion }

// The first byte of a key says what the keys are ordered by.
const (
	byAge     = "a"
	byRemoval = "r"
)

// New returns a set without versions.
func New() Set {
	const degree = 8 // each update copies a path of nodes
	return Set{
		lists: opaque.Wrap(btree.NewMap[string, []run](degree)),
		byKey: opaque.Wrap(btree.NewMap[string, kept](degree)),
		used:  map[budget]int{},
	}
}

// ordered returns a number as text that sorts like the number.
func ordered(n uint64) string { return string(binary.BigEndian.AppendUint64(nil, n)) }

// versionsIn returns the beginning of the keys for the lists of a kind's objects.
func versionsIn(kind holdfast.Kind) string { return string(rune(kind)) } // sorts like the number

// versionsOf returns the key for the list of an object.
func versionsOf(kind holdfast.Kind, id string) string { return versionsIn(kind) + id + "\x00" }

// keyOf returns the key that orders a run by its budget and age.
func keyOf(r run, b budget) string { return b.keys() + ageOf(r.base, r.oldest().Until) }

// ageOf returns text that sorts versions from the oldest to the newest. of is any version of the same object.
func ageOf(of *holdfast.StoredVersion, until uint64) string {
	return ordered(until) + versionsOf(of.Kind, of.ID)
}

func removalOf(v *holdfast.StoredVersion) string { return byRemoval + ageOf(v, v.Until) }

// Key returns text that sorts versions by kind, ID and number.
func Key(v *holdfast.StoredVersion) string {
	return versionsOf(v.Kind, v.ID) + ordered(v.Number)
}

// Add adds a version. A set that readers can see must be changed through an editor instead.
func (s *Set) Add(v *holdfast.StoredVersion) {
	l := s.open(v.Kind, v.ID)
	l.add(v)
	l.close()
}

// runsOf returns the runs of an object, oldest first. The result must not be changed.
func (s *Set) runsOf(kind holdfast.Kind, id string) []run {
	runs, _ := opaque.Unwrap(s.lists).Get(versionsOf(kind, id))
	return runs
}

// listed yields the versions in the lists whose keys begin with a prefix, in order.
func (s *Set) listed(prefix string) iter.Seq[Version] {
	return func(yield func(Version) bool) {
		s.ascendLists(prefix, func(key string, runs []run) bool {
			if !strings.HasPrefix(key, prefix) {
				return false
			}
			for v := range all(runs) {
				if !yield(v) {
					return false
				}
			}
			return true
		})
	}
}

// ascendLists visits the lists at or above a key, in order. See package opaque for why it must not be inlined.
//
//go:noinline
func (s *Set) ascendLists(key string, visit func(string, []run) bool) {
	opaque.Unwrap(s.lists).Ascend(key, visit)
}

// first returns the base of the first run whose key begins with a prefix, or nil, and the rest of that key.
func (s *Set) first(prefix string) (base *holdfast.StoredVersion, age string) {
	opaque.Unwrap(s.byKey).Ascend(prefix, func(key string, v kept) bool {
		if rest, ok := strings.CutPrefix(key, prefix); ok {
			base, age = v.StoredVersion, rest
		}
		return false
	})
	return base, age
}

// LastNumber returns the number of the newest version of an object, or 0.
func (s *Set) LastNumber(kind holdfast.Kind, id string) uint64 { return lastNumber(s.runsOf(kind, id)) }

// OldestRemoval returns the version that the earliest removal has ended, or nil.
func (s *Set) OldestRemoval() *holdfast.StoredVersion {
	v, _ := s.first(byRemoval)
	return v
}

// All yields all versions, in the order of their keys.
func (s *Set) All() iter.Seq[Version] { return s.listed("") }

// OfKind yields the versions of a kind's objects, by ID and number.
func (s *Set) OfKind(kind holdfast.Kind) iter.Seq[Version] {
	return s.listed(versionsIn(kind))
}

// OfObject yields the versions of an object, oldest first.
func (s *Set) OfObject(kind holdfast.Kind, id string) iter.Seq[Version] {
	return all(s.runsOf(kind, id))
}

// Count returns the number of versions.
func (s *Set) Count() int { return s.count }

// Bytes returns the size of all versions.
func (s *Set) Bytes() int { return s.bytes }
