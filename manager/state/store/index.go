package store

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/keyset"
)

const indexID = kinds.FieldID

// field is a field of objects by which they can be selected.
type field = kinds.Field[kinds.Object]

// matches reports whether an object has the value in a field or, with prefix, a value that begins with it.
func matches(f *field, o state.Object, value string, prefix bool) bool {
	_, ok := match(f, o, value, prefix)
	return ok
}

// match is like matches, and returns the object's value that matched.
func match(f *field, o state.Object, value string, prefix bool) (v string, ok bool) {
	for _, v := range f.Values(o) {
		if v == value || prefix && strings.HasPrefix(v, value) {
			return v, true
		}
	}
	return "", false
}

// indexes has the keys in all indexes of each table, in the order of tables. A keyset.Set takes a fraction of the memory and of the time
// that an index in memdb would take.
//
// A key consists of the field's position, the escaped value, a zero byte and the ID. Escaped values contain no zero byte, so
// a search for a value does not find longer values that begin with it.
//
// The leader finds out which keys a change adds and removes, and replicates them with it. So an index that is added, or that
// finds other values, needs a new Format.
type indexes []keyset.Set

// newIndexes returns the empty indexes of a number of tables.
func newIndexes(tables int) indexes { return make(indexes, tables) }

// with returns the indexes after some edits, which are in the order of tables.
func (x indexes) with(edits [][]keyset.Edit) indexes {
	next := slices.Clone(x)
	for i := range edits {
		next[i] = next[i].With(edits[i])
	}
	return next
}

// fill adds keys to indexes that nobody reads yet.
func (x indexes) fill(t *tree, keys []string) {
	edits := make([]keyset.Edit, len(keys))
	for i, key := range keys {
		edits[i].Key = key
	}
	x[t.position] = x[t.position].With(edits)
}

// hasPrefix reports whether a table has a key that begins with a prefix.
func (x indexes) hasPrefix(t *tree, prefix string) bool { return x[t.position].HasPrefix(prefix) }

// from yields the keys of a table that begin with a prefix, in order. Each key is valid only until the next one is yielded.
func (x indexes) from(t *tree, prefix string) iter.Seq[[]byte] {
	return x.within(t, prefix, prefix)
}

// within is like from, but leaves out the keys below first.
func (x indexes) within(t *tree, prefix, first string) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for key := range x[t.position].From(first) {
			if hasPrefix := len(key) >= len(prefix) && string(key[:len(prefix)]) == prefix; !hasPrefix || !yield(key) {
				return
			}
		}
	}
}

// afterAll, appended to a prefix, gives a key above all keys with that prefix. UTF-8 never contains this byte.
const afterAll = "\xff"

// count returns the number of a table's keys that are at or above first, and below end.
func (x indexes) count(t *tree, first, end string) int { return x[t.position].Count(first, end) }

// valuesIn returns an object's values in some indexes, as they are at the beginning of keys, in order. The object may be nil.
func valuesIn(fields []*kinds.Field[kinds.Object], o state.Object) []string {
	if o == nil {
		return nil
	}
	all := make([]string, 0, len(fields))
	for at, x := range fields {
		for _, v := range x.Values(o) {
			all = append(all, indexValue(at, v))
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// without returns the values that are not in others. Both are in order.
func without(values, others []string) (rest []string) {
	if len(others) == 0 {
		return values
	}
	for _, v := range values {
		if _, both := slices.BinarySearch(others, v); !both {
			rest = append(rest, v)
		}
	}
	return rest
}

// indexValue returns the beginning of the keys for values that begin with one. at is the field's position.
func indexValue(at int, value string) string {
	var room [128]byte // on the stack
	return string(appendEscaped(append(room[:0], byte(at)), value))
}

// indexKey returns the key for an object that has a value, which is made by indexValue.
func indexKey(value, id string) string { return value + "\x00" + id }

// A removal within the log has a key, too, since no record says when the object was changed last. It begins with removedField,
// which is above the position of any field, and ends with the revision.
const removedField = 0x7f

// removalKey returns the key for the removal of an object in a revision.
func removalKey(id string, revision uint64) string {
	var number [8]byte
	binary.BigEndian.PutUint64(number[:], revision)
	return removalsOf(id) + hex.EncodeToString(number[:])
}

// removalsOf returns the beginning of the keys for the removals of an object.
func removalsOf(id string) string { return string(rune(removedField)) + id + "\x00" }

// removedIn returns the revision in the key of a removal.
func removedIn(key []byte) uint64 {
	revision, err := strconv.ParseUint(string(key[bytes.LastIndexByte(key, 0)+1:]), 16, 64)
	if err != nil { // impossible: removalKey made it
		panic(fmt.Sprintf("store: key %q of a removal: %v", key, err))
	}
	return revision
}

// idIn returns the ID in a key.
func idIn(key []byte) []byte { return key[1+bytes.IndexByte(key[1:], 0)+1:] }

// appendEscaped appends an escaped value to a key: the bytes 0 and 1, which are rare, become 1 1 and 1 2. This removes zero
// bytes and keeps the order of values.
func appendEscaped(key []byte, value string) []byte {
	for {
		i := strings.IndexAny(value, "\x00\x01")
		if i < 0 {
			return append(key, value...)
		}
		key = append(append(key, value[:i]...), 1, value[i]+1)
		value = value[i+1:]
	}
}
