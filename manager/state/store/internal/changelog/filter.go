package changelog

import (
	"holdfast/api/holdfast"
	"holdfast/manager/state/store/internal/records"
)

// Kinds is a set of kinds of objects. The zero value is the empty set.
type Kinds uint64

// KindsOf returns the set with one kind. No two kinds share a bit: SwarmKit's numbers are small, and ours start at 1000.
func KindsOf(k holdfast.Kind) Kinds { return 1 << (uint(k) % 64) }

// Has reports whether a kind is in the set.
func (s Kinds) Has(k holdfast.Kind) bool { return s&KindsOf(k) != 0 }

// Filter says what a reader looks for, so that it can skip packed entries by their summary. It may still get other entries.
type Filter func(*block) bool

// Any is the filter that skips nothing.
func Any(*block) bool { return true }

// Removing is the filter for the entries that remove an object.
func Removing(b *block) bool { return b.removes }

// ChangingKinds returns the filter for the entries that change objects of some kinds.
func ChangingKinds(kinds Kinds) Filter {
	return func(b *block) bool { return b.kinds&kinds != 0 }
}

// ChangingObject returns the filter for the entries that change an object.
func ChangingObject(key records.Key) Filter {
	return func(b *block) bool { return b.mayChange(key) }
}

// Replacing returns the filter for the entries that change or remove an object of a kind, in a version that existed at a revision.
func Replacing(kind holdfast.Kind, revision uint64) Filter {
	return func(b *block) bool { return b.replaced.Has(kind) && b.oldest <= revision }
}
