package typed

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/gogo/protobuf/types"

	"holdfast/errkind"
	"holdfast/internal/wire/jsonvalue"
)

// merge applies the difference between two encodings of a Go value, before and after, to the stored JSON from which it was decoded.
// t is the type of the value, and field its name for an error.
func merge(field string, t reflect.Type, stored, before, after *types.Any) (*types.Any, error) {
	if after.Equal(before) {
		return stored, nil
	}
	if stored == nil || stored.Equal(before) { // it has nothing that the Go value lacks
		return after, nil
	}
	var trees [3]any
	for i, a := range []*types.Any{stored, before, after} {
		tree, err := jsonvalue.DecodeExact(a.Value)
		if err != nil { // it is nested too deeply, which the cluster reports
			return after, nil
		}
		trees[i] = tree
	}
	m := merger{moves: moves{left: map[string]string{}, arrived: map[string]bool{}}}
	tree, wanted := m.mergeTrees(trees[0], trees[1], trees[2]), reencode(t, after)
	if key := cmp.Or(m.atStake, m.moves.atStake()); key != "" {
		return nil, &errkind.Error{
			Kind: errkind.Refused, Field: field,
			Msg:  fmt.Sprintf("the change leaves open which object has the field %.100q, which this program lacks", key),
			Hint: "upgrade this program; or remove and add the objects in separate calls of Update, which drops their fields",
		}
	}

	encode := func() *types.Any { return jsonvalue.Wrap(jsonvalue.EncodeExact(tree)) }
	decodesAsWanted := func() bool { return jsonvalue.Same(reencode(t, encode()), wanted) }
	// A type with its own UnmarshalJSON may read a stored key that it never writes. That key would hide the change.
	if !decodesAsWanted() {
		written, _ := jsonvalue.DecodeExact(after.Value) // once more, since the merge has changed the first tree
		m.setAside(tree, written)
		if !decodesAsWanted() {
			return after, nil
		}
	}
	m.putBack(decodesAsWanted)
	return encode(), nil
}

// merger merges trees of JSON.
type merger struct {
	leftovers []leftover
	moves     moves
	atStake   string // the key of an unknown field that the merge could not place, or ""
}

// leftover is a stored part that the new encoding omits, such as the unknown fields of an object.
type leftover struct {
	parent map[string]any
	key    string
	value  any
}

// setAside turns the fields of a tree that the type does not write into leftovers.
func (m *merger) setAside(tree, written any) {
	elements, _ := tree.([]any)
	if writtenElements, _ := written.([]any); len(elements) == len(writtenElements) {
		for i := range elements {
			m.setAside(elements[i], writtenElements[i])
		}
	}

	fields, _ := tree.(map[string]any)
	known, _ := written.(map[string]any)
	rest := maps.Clone(fields)
	for _, key := range slices.Sorted(maps.Keys(known)) {
		at := storedKey(key, fields, known, nil)
		delete(rest, at)
		m.setAside(fields[at], known[key])
	}
	for _, key := range slices.Sorted(maps.Keys(rest)) {
		m.leftovers = append(m.leftovers, leftover{fields, key, rest[key]})
		delete(fields, key)
	}
}

// putBack restores the leftovers of structs that were omitted because they are zero. Those of nil pointers and of deleted entries of maps
// must stay out. The JSON of both cases is the same, so each leftover is tested by decoding the value.
func (m *merger) putBack(decodesAsWanted func() bool) {
	const maxMisses = 32 // each decodes the whole value, and a map may have lost thousands of entries
	misses := 0
	for _, l := range m.leftovers {
		if misses == maxMisses {
			return
		}
		l.parent[l.key] = l.value
		if !decodesAsWanted() {
			delete(l.parent, l.key)
			misses++
		}
	}
}

// unknownFields returns the part of a stored object that its encoding by the Go type lacks.
func unknownFields(stored, before any) map[string]any {
	fields, _ := stored.(map[string]any)
	known, _ := before.(map[string]any)
	rest := maps.Clone(fields)
	for key, value := range known {
		at := storedKey(key, fields, known, nil)
		delete(rest, at)
		if nested := unknownFields(fields[at], value); len(nested) > 0 {
			rest[at] = nested
		}
	}
	return rest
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

// mergeTrees merges objects key by key, and arrays element by element. It may change its arguments.
func (m *merger) mergeTrees(stored, before, after any) any {
	if elements, isArray := after.([]any); isArray {
		storedElements, _ := stored.([]any)
		earlier, _ := before.([]any)
		return m.mergeArrays(storedElements, earlier, elements)
	}
	into, isStoredObject := stored.(map[string]any)
	now, isNowObject := after.(map[string]any)
	isReplaced := !isStoredObject || !isNowObject
	m.moves.leave(stored, before, isReplaced)
	m.moves.arrive(after, isReplaced)
	if isReplaced {
		return after
	}
	was, _ := before.(map[string]any) // an empty object may have been omitted
	m.atStake = cmp.Or(m.atStake, movedAndChanged(into, was, now))
	for _, key := range slices.Sorted(maps.Keys(was)) {
		if _, isKept := now[key]; isKept {
			continue
		}
		at := storedKey(key, into, was, now)
		m.moves.leave(into[at], was[key], true)
		if fields := unknownFields(into[at], was[key]); len(fields) > 0 {
			m.leftovers = append(m.leftovers, leftover{into, at, fields})
		}
		delete(into, at)
	}
	for key, value := range now {
		old, existed := was[key]
		if !existed || !reflect.DeepEqual(old, value) {
			at := storedKey(key, into, was, now)
			into[at] = m.mergeTrees(into[at], old, value)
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
