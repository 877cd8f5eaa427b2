package indexes

import (
	"iter"
	"slices"

	"holdfast/manager/state/store/internal/keyset"
	"holdfast/manager/state/store/internal/records"
)

// Keys has the keys in all indexes of each table, in the order of tables. A keyset.Set takes a fraction of the memory and of the time
// that an index in memdb would take.
//
// A key consists of the field's position, the escaped value, a zero byte and the ID. Escaped values contain no zero byte, so
// a search for a value does not find longer values that begin with it.
//
// The leader finds out which keys a change adds and removes, and replicates them with it. So an index that is added, or that
// finds other values, needs a new cluster format.
type Keys []keyset.Set

// New returns the empty indexes of a number of tables.
func New(tables int) Keys { return make(Keys, tables) }

// With returns the indexes after some edits, which are in the order of tables.
func (x Keys) With(edits [][]keyset.Edit) Keys {
	next := slices.Clone(x)
	for i := range edits {
		next[i] = next[i].With(edits[i])
	}
	return next
}

// Fill adds keys to indexes that nobody reads yet.
func (x Keys) Fill(t *records.Table, keys []string) {
	edits := make([]keyset.Edit, len(keys))
	for i, key := range keys {
		edits[i].Key = key
	}
	x[t.Position] = x[t.Position].With(edits)
}

// HasPrefix reports whether a table has a key that begins with a prefix.
func (x Keys) HasPrefix(t *records.Table, prefix string) bool { return x[t.Position].HasPrefix(prefix) }

// From yields the keys of a table that begin with a prefix, in order. Each key is valid only until the next one is yielded.
func (x Keys) From(t *records.Table, prefix string) iter.Seq[[]byte] {
	return x.Within(t, prefix, prefix)
}

// Within is like From, but leaves out the keys below first.
func (x Keys) Within(t *records.Table, prefix, first string) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for key := range x[t.Position].From(first) {
			if hasPrefix := len(key) >= len(prefix) && string(key[:len(prefix)]) == prefix; !hasPrefix || !yield(key) {
				return
			}
		}
	}
}

// Backward yields the keys of a table that are at or above first, and below end, the highest first.
func (x Keys) Backward(t *records.Table, first, end string) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for key := range x[t.Position].Below(end) {
			if string(key) < first || !yield(key) {
				return
			}
		}
	}
}

// Count returns the number of a table's keys that are at or above first, and below end.
func (x Keys) Count(t *records.Table, first, end string) int { return x[t.Position].Count(first, end) }
