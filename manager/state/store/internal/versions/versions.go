package versions

import (
	"encoding/binary"
	"iter"
	"strings"

	"github.com/tidwall/btree"

	"holdfast/api/holdfast"
)

// Set has the earlier specs of objects: each object as it was before its spec was replaced, or before it was removed. They are
// part of the root, apart from the change log: changes of a status add nothing, and displace nothing.
//
// Each version is there under two or three keys: by its object and number, by its budget and age and, if the object was removed, by
// the age of the removal.
type Set struct {
	byKey *btree.Map[string, kept]
	count int
	bytes int
	used  map[budget]int // bytes of each budget that has versions
}

// kept is a value in the tree, which is never changed. It hides the message's Copy: with that, the tree would copy the values whenever
// it copies its nodes.
type kept struct{ *holdfast.StoredVersion }

// The first byte of a key says what the keys are ordered by.
const (
	byObject  = "o"
	byAge     = "a"
	byRemoval = "r"
)

// New returns a set without versions.
func New() Set {
	const degree = 16 // as for indexes
	return Set{byKey: btree.NewMap[string, kept](degree), used: map[budget]int{}}
}

// ordered returns a number as text that sorts like the number.
func ordered(n uint64) string { return string(binary.BigEndian.AppendUint64(nil, n)) }

// versionsIn returns the beginning of the keys for the versions of a kind's objects.
func versionsIn(kind holdfast.Kind) string { return byObject + ordered(uint64(kind)) } //nolint:gosec // kinds are positive

// versionsOf returns the beginning of the keys for the versions of an object.
func versionsOf(kind holdfast.Kind, id string) string { return versionsIn(kind) + id + "\x00" }

func keysOf(v *holdfast.StoredVersion, b budget) []string {
	keys := []string{Key(v), b.keys() + ageOf(v)}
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
	b, size := budgetOf(v), v.Size()
	for _, key := range keysOf(v, b) {
		s.byKey.Set(key, kept{v})
	}
	s.count, s.bytes = s.count+1, s.bytes+size
	s.used[b] += size
}

func (s *Set) drop(v *holdfast.StoredVersion) {
	b, size := budgetOf(v), v.Size()
	for _, key := range keysOf(v, b) {
		s.byKey.Delete(key)
	}
	s.count, s.bytes = s.count-1, s.bytes-size
	s.used[b] -= size
	if s.used[b] == 0 {
		delete(s.used, b)
	}
}

// from yields the versions whose keys begin with a prefix, in order.
func (s *Set) from(prefix string) iter.Seq[*holdfast.StoredVersion] {
	return func(yield func(*holdfast.StoredVersion) bool) {
		s.byKey.Ascend(prefix, func(key string, v kept) bool { return strings.HasPrefix(key, prefix) && yield(v.StoredVersion) })
	}
}

// first returns the first version of from, or nil.
func (s *Set) first(prefix string) *holdfast.StoredVersion {
	for v := range s.from(prefix) {
		return v
	}
	return nil
}

// Last returns the newest version of an object, or nil.
func (s *Set) Last(kind holdfast.Kind, id string) (last *holdfast.StoredVersion) {
	prefix := versionsOf(kind, id)
	s.byKey.Descend(prefix+ordered(1<<64-1), func(key string, v kept) bool {
		if strings.HasPrefix(key, prefix) {
			last = v.StoredVersion
		}
		return false
	})
	return last
}

// OldestRemoval returns the version that the earliest removal has ended, or nil.
func (s *Set) OldestRemoval() *holdfast.StoredVersion { return s.first(byRemoval) }

// All yields all versions, in the order of their keys.
func (s *Set) All() iter.Seq[*holdfast.StoredVersion] { return s.from(byObject) }

// OfKind yields the versions of a kind's objects, by ID and number.
func (s *Set) OfKind(kind holdfast.Kind) iter.Seq[*holdfast.StoredVersion] {
	return s.from(versionsIn(kind))
}

// OfObject yields the versions of an object, oldest first.
func (s *Set) OfObject(kind holdfast.Kind, id string) iter.Seq[*holdfast.StoredVersion] {
	return s.from(versionsOf(kind, id))
}

// Count returns the number of versions.
func (s *Set) Count() int { return s.count }

// Bytes returns the size of all versions.
func (s *Set) Bytes() int { return s.bytes }
