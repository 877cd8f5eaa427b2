package versions

import (
	"cmp"
	"encoding/binary"
	"iter"
	"slices"
	"strings"

	"github.com/tidwall/btree"

	"holdfast/api/holdfast"
	"holdfast/manager/state/store/internal/opaque"
)

// Set has the earlier specs of objects: each object as it was before its spec was replaced, or before it was removed. They are
// part of the root, apart from the change log: changes of a status add nothing, and displace nothing.
//
// Each version is in the list of its object. It is also under a key that orders it by its budget and age and, if the object was removed,
// under one for the age of the removal.
type Set struct {
	// lists has the versions of each object, oldest first. A list never changes. A key for each version would make this tree a hundred
	// times as large, and every update copies a path of it.
	lists opaque.Tree[[]*holdfast.StoredVersion]
	byKey opaque.Tree[kept]
	count int
	bytes int
	used  map[budget]int // bytes of each budget that has versions
}

// kept is a value in the tree, which is never changed. It hides the message's Copy: with that, the tree would copy the values whenever
// it copies its nodes.
type kept struct{ *holdfast.StoredVersion }

// The first byte of a key says what the keys are ordered by.
const (
	byAge     = "a"
	byRemoval = "r"
)

// New returns a set without versions.
func New() Set {
	const degree = 16 // as for indexes
	return Set{
		lists: opaque.Wrap(btree.NewMap[string, []*holdfast.StoredVersion](degree)),
		byKey: opaque.Wrap(btree.NewMap[string, kept](degree)),
		used:  map[budget]int{},
	}
}

// ordered returns a number as text that sorts like the number.
func ordered(n uint64) string { return string(binary.BigEndian.AppendUint64(nil, n)) }

// versionsIn returns the beginning of the keys for the lists of a kind's objects.
func versionsIn(kind holdfast.Kind) string { return ordered(uint64(kind)) } //nolint:gosec // kinds are positive

// versionsOf returns the key for the list of an object.
func versionsOf(kind holdfast.Kind, id string) string { return versionsIn(kind) + id + "\x00" }

func keysOf(v *holdfast.StoredVersion, b budget) []string {
	keys := []string{b.keys() + ageOf(v)}
	if v.Removal != nil {
		keys = append(keys, removalOf(v))
	}
	return keys
}

// ageOf returns text that sorts versions from the oldest to the newest.
func ageOf(v *holdfast.StoredVersion) string { return ordered(v.Until) + versionsOf(v.Kind, v.ID) }

func removalOf(v *holdfast.StoredVersion) string {
	return byRemoval + ageOf(v)
}

// Key returns text that sorts versions by kind, ID and number.
func Key(v *holdfast.StoredVersion) string {
	return versionsOf(v.Kind, v.ID) + ordered(v.Number)
}

// Add adds a version. A set that readers can see must be changed through an editor instead.
func (s *Set) Add(v *holdfast.StoredVersion) {
	s.splice(v, v)

	b, size := budgetOf(v), v.Size()
	for _, key := range keysOf(v, b) {
		opaque.Unwrap(s.byKey).Set(key, kept{v})
	}
	s.count, s.bytes = s.count+1, s.bytes+size
	s.used[b] += size
}

func (s *Set) drop(v *holdfast.StoredVersion) {
	s.splice(v)

	b, size := budgetOf(v), v.Size()
	for _, key := range keysOf(v, b) {
		opaque.Unwrap(s.byKey).Delete(key)
	}
	s.count, s.bytes = s.count-1, s.bytes-size
	s.used[b] -= size
	if s.used[b] == 0 {
		delete(s.used, b)
	}
}

// splice gives an object a new list, which has other versions, or none, in the place of a version's number.
func (s *Set) splice(place *holdfast.StoredVersion, with ...*holdfast.StoredVersion) {
	key := versionsOf(place.Kind, place.ID)
	list, _ := opaque.Unwrap(s.lists).Get(key)
	at, found := slices.BinarySearchFunc(list, place.Number, func(v *holdfast.StoredVersion, number uint64) int {
		return cmp.Compare(v.Number, number)
	})
	rest := list[at:]
	if found {
		rest = rest[1:]
	}

	list = slices.Concat(list[:at], with, rest)
	if len(list) == 0 {
		opaque.Unwrap(s.lists).Delete(key)
		return
	}
	opaque.Unwrap(s.lists).Set(key, list)
}

// listOf returns the versions of an object, oldest first. The result must not be changed.
func (s *Set) listOf(kind holdfast.Kind, id string) []*holdfast.StoredVersion {
	list, _ := opaque.Unwrap(s.lists).Get(versionsOf(kind, id))
	return list
}

// listed yields the versions in the lists whose keys begin with a prefix, in order.
func (s *Set) listed(prefix string) iter.Seq[*holdfast.StoredVersion] {
	return func(yield func(*holdfast.StoredVersion) bool) {
		s.ascendLists(prefix, func(key string, list []*holdfast.StoredVersion) bool {
			if !strings.HasPrefix(key, prefix) {
				return false
			}
			for _, v := range list {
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
func (s *Set) ascendLists(key string, visit func(string, []*holdfast.StoredVersion) bool) {
	opaque.Unwrap(s.lists).Ascend(key, visit)
}

// first returns the first version whose key begins with a prefix, or nil.
func (s *Set) first(prefix string) (first *holdfast.StoredVersion) {
	opaque.Unwrap(s.byKey).Ascend(prefix, func(key string, v kept) bool {
		if strings.HasPrefix(key, prefix) {
			first = v.StoredVersion
		}
		return false
	})
	return first
}

// Last returns the newest version of an object, or nil.
func (s *Set) Last(kind holdfast.Kind, id string) *holdfast.StoredVersion {
	list := s.listOf(kind, id)
	if len(list) == 0 {
		return nil
	}
	return list[len(list)-1]
}

// OldestRemoval returns the version that the earliest removal has ended, or nil.
func (s *Set) OldestRemoval() *holdfast.StoredVersion { return s.first(byRemoval) }

// All yields all versions, in the order of their keys.
func (s *Set) All() iter.Seq[*holdfast.StoredVersion] { return s.listed("") }

// OfKind yields the versions of a kind's objects, by ID and number.
func (s *Set) OfKind(kind holdfast.Kind) iter.Seq[*holdfast.StoredVersion] {
	return s.listed(versionsIn(kind))
}

// OfObject yields the versions of an object, oldest first.
func (s *Set) OfObject(kind holdfast.Kind, id string) iter.Seq[*holdfast.StoredVersion] {
	return slices.Values(s.listOf(kind, id))
}

// Count returns the number of versions.
func (s *Set) Count() int { return s.count }

// Bytes returns the size of all versions.
func (s *Set) Bytes() int { return s.bytes }
