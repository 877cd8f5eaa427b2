// Package keyset provides an immutable, ordered set of keys for the indexes of the store.
//
// An index has several keys for each object. As separate strings, they would take about as much memory as the objects, and the garbage
// collector would have to visit each of them. A Set therefore packs neighboring keys into leaves that contain no pointers. The leaves
// are in a B-tree. A changed set shares all other leaves, and most of the B-tree, with the original.
package keyset

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/tidwall/btree"

	"holdfast/manager/state/store/internal/opaque"
)

// degree is the degree of the B-tree. Larger nodes take longer to copy.
const degree = 8

// Set is an ordered set of keys. The zero value is the empty set. Any number of goroutines may read a set, but only one at a time may
// call With.
type Set struct {
	leaves opaque.Tree[leaf] // by their last keys; may hold none
}

// Edit adds a key or removes it.
type Edit struct {
	Key    string
	Remove bool

	position int // among the edits; a stable sort would take several times as long
}

// leavesFrom yields the leaves that have keys at or above first, together with their last keys.
func (s Set) leavesFrom(first string) iter.Seq2[string, leaf] {
	return func(yield func(string, leaf) bool) { s.ascend(first, yield) }
}

// ascend visits the leaves whose last keys are at or above a key, in order. See package opaque for why it must not be inlined.
//
//go:noinline
func (s Set) ascend(key string, visit func(string, leaf) bool) {
	if leaves := opaque.Unwrap(s.leaves); leaves != nil {
		leaves.Ascend(key, visit)
	}
}

// descend is like ascend, for the leaves whose last keys are at or below a key, the highest first.
//
//go:noinline
func (s Set) descend(key string, visit func(string, leaf) bool) {
	if leaves := opaque.Unwrap(s.leaves); leaves != nil {
		leaves.Descend(key, visit)
	}
}

// From yields the keys at or above first, in order. Each key is valid only until the next one is yielded, and must not be changed.
func (s Set) From(first string) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		var c cursor
		begun := false
		for _, l := range s.leavesFrom(first) {
			for c.reset(l.data); c.next(); {
				begun = begun || string(c.key) >= first
				if begun && !yield(c.key) {
					return
				}
			}
		}
	}
}

// Below yields the keys below end, the highest first. Each key is valid only until the next one is yielded, and must not be changed.
func (s Set) Below(end string) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		// A leaf can only be read forward, so its keys are unpacked first.
		var c cursor
		var keys [][]byte
		last, _, _ := s.leafFor(end)
		s.descend(last, func(_ string, l leaf) bool {
			keys = keys[:0]
			for c.reset(l.data); c.next() && string(c.key) < end; {
				keys = append(keys, slices.Clone(c.key))
			}
			for _, key := range slices.Backward(keys) {
				if !yield(key) {
					return false
				}
			}
			return true
		})
	}
}

// HasPrefix reports whether any key begins with a prefix.
func (s Set) HasPrefix(prefix string) bool {
	for key := range s.From(prefix) {
		return len(key) >= len(prefix) && string(key[:len(prefix)]) == prefix
	}
	return false
}

// Count returns the number of keys that are at or above first, and below end. It unpacks only the leaves at the two ends of that range.
func (s Set) Count(first, end string) (n int) {
	var c cursor
	isFirst := true
	for last, l := range s.leavesFrom(first) {
		if isInside := !isFirst && last < end; isInside {
			n += l.count
			continue
		}
		for c.reset(l.data); c.next(); {
			if string(c.key) >= end {
				return n
			}
			if string(c.key) >= first {
				n++
			}
		}
		isFirst = false
	}
	return n
}

// With returns the set after some edits. It overwrites the slice of edits. If a key is edited several times, the last edit counts.
func (s Set) With(edits []Edit) Set {
	if len(edits) == 0 {
		return s
	}
	edits = lastOfEach(edits)
	next := btree.NewMap[string, leaf](degree)
	if leaves := opaque.Unwrap(s.leaves); leaves != nil {
		next = leaves.Copy()
	}
	e := newEditor()
	for len(edits) > 0 {
		last, old, isFinal := s.leafFor(edits[0].Key)
		n := 1
		for n < len(edits) && (isFinal || edits[n].Key <= last) {
			n++
		}
		replaced := false
		for newLast, l := range e.edit(old, last, edits[:n]) {
			next.Set(newLast, l)
			replaced = replaced || newLast == last
		}
		if !replaced && old.count > 0 {
			next.Delete(last)
		}
		edits = edits[n:]
	}
	return Set{opaque.Wrap(next)}
}

// leafFor returns the leaf that a key belongs to, and its last key. The final leaf also takes all keys above its last one.
func (s Set) leafFor(key string) (last string, l leaf, isFinal bool) {
	leaves := opaque.Unwrap(s.leaves)
	if leaves == nil {
		return "", leaf{}, true
	}
	highest, final, _ := leaves.Max()
	for last, l := range s.leavesFrom(key) {
		return last, l, last == highest
	}
	return highest, final, true
}

// lastOfEach sorts edits by their keys, and keeps only the last edit of each key.
func lastOfEach(edits []Edit) []Edit {
	for i := range edits {
		edits[i].position = i
	}
	slices.SortFunc(edits, func(a, b Edit) int { return cmp.Or(strings.Compare(a.Key, b.Key), b.position-a.position) })
	return slices.CompactFunc(edits, func(a, b Edit) bool { return a.Key == b.Key })
}
