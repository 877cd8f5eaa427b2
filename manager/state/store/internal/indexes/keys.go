package indexes

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
)

// AfterAll is appended to a prefix to get a key above all keys with that prefix. UTF-8 never contains this byte.
const AfterAll = "\xff"

// ValuesIn returns an object's values in some indexes, as they are at the beginning of keys, in order. The object may be nil.
func ValuesIn(fields []*kinds.Field[kinds.Object], o state.Object) []string {
	if o == nil {
		return nil
	}
	all := make([]string, 0, len(fields))
	for at, x := range fields {
		for _, v := range x.Values(o) {
			all = append(all, Value(at, v))
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Without returns the values that are not in others. Both are in order.
func Without(values, others []string) (rest []string) {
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

// Value returns the beginning of the keys for values that begin with one. at is the field's position.
func Value(at int, value string) string {
	var room [128]byte // on the stack
	return string(appendEscaped(append(room[:0], byte(at)), value))
}

// Key returns the key for an object that has a value, which is made by Value.
func Key(value, id string) string { return value + "\x00" + id }

// A removal within the log has a key, too, since no record says when the object was changed last. It begins with removedField,
// which is above the position of any field, and ends with the revision.
const removedField = 0x7f

// RemovalKey returns the key for the removal of an object in a revision.
func RemovalKey(id string, revision uint64) string {
	var number [8]byte
	binary.BigEndian.PutUint64(number[:], revision)
	return RemovalsOf(id) + hex.EncodeToString(number[:])
}

// RemovalsOf returns the beginning of the keys for the removals of an object.
func RemovalsOf(id string) string { return string(rune(removedField)) + id + "\x00" }

// RemovedIn returns the revision in the key of a removal.
func RemovedIn(key []byte) uint64 {
	revision, err := strconv.ParseUint(string(key[bytes.LastIndexByte(key, 0)+1:]), 16, 64)
	if err != nil { // impossible: RemovalKey made it
		panic(fmt.Sprintf("store: key %q of a removal: %v", key, err))
	}
	return revision
}

// IDIn returns the ID in a key.
func IDIn(key []byte) []byte { return key[1+bytes.IndexByte(key[1:], 0)+1:] }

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

// DerivedField is the position of the index of resources by kind and name. It is above the position of any replicated index, and below
// removedField. Unlike the keys of other indexes, its keys are neither replicated nor saved: each member derives them from the encoded
// resources. So the index exists in every cluster format, and needs no migration.
const DerivedField = 0x7e

// DerivedKey returns the key for a resource with a qualified name.
func DerivedKey(value, id string) string { return Key(Value(DerivedField, value), id) }
