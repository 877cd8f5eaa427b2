package typed

import (
	"reflect"
	"slices"
	"strings"

	"github.com/gogo/protobuf/types"

	"holdfast/internal/jsonvalue"
)

// merge applies the difference between two encodings of a Go value, before and after, to the stored JSON from which it was decoded.
// t is the type of the value.
func merge(t reflect.Type, stored, before, after *types.Any) *types.Any {
	if after.Equal(before) {
		return stored
	}
	if stored == nil || stored.Equal(before) { // it has nothing that the Go value lacks
		return after
	}
	var trees [3]any
	for i, a := range []*types.Any{stored, before, after} {
		tree, err := jsonvalue.Decode(a.Value)
		if err != nil { // it is nested too deeply, which the cluster reports
			return after
		}
		trees[i] = tree
	}
	merged := jsonvalue.Wrap(jsonvalue.Encode(mergeTrees(trees[0], trees[1], trees[2])))
	// A type with its own UnmarshalJSON may read a stored key that it never writes. That key would hide the change.
	if !jsonvalue.Same(reencode(t, merged), reencode(t, after)) {
		return after
	}
	return merged
}

// reencode returns JSON as a type encodes it after decoding it, or nil if either fails.
func reencode(t reflect.Type, a *types.Any) *types.Any {
	value := reflect.New(t).Interface()
	if unmarshal("", a, value) != nil {
		return nil
	}
	encoded, _ := marshal("", value)
	return encoded
}

// mergeTrees merges objects key by key, and replaces all other values whole. It may change stored.
func mergeTrees(stored, before, after any) any {
	into, isStoredObject := stored.(map[string]any)
	now, isNowObject := after.(map[string]any)
	if !isStoredObject || !isNowObject {
		return after
	}
	was, _ := before.(map[string]any) // an empty object may have been omitted
	for key := range was {
		if _, isKept := now[key]; !isKept {
			delete(into, storedKey(key, into, was, now))
		}
	}
	for key, value := range now {
		old, existed := was[key]
		if !existed || !reflect.DeepEqual(old, value) {
			at := storedKey(key, into, was, now)
			into[at] = mergeTrees(into[at], old, value)
		}
	}
	return into
}

// storedKey returns how a stored object spells a key, since encoding/json matches the fields of a struct ignoring case.
func storedKey(key string, stored, before, after map[string]any) string {
	_, isStored := stored[key]
	if isStored {
		return key
	}
	var spellings []string
	for other := range stored {
		_, wasOwnKey := before[other]
		_, isOwnKey := after[other]
		if !wasOwnKey && !isOwnKey && strings.EqualFold(other, key) {
			spellings = append(spellings, other)
		}
	}
	if len(spellings) == 0 {
		return key
	}
	return slices.Max(spellings)
}
