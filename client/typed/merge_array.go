package typed

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"holdfast/internal/wire/jsonvalue"
)

// An element of an array has no identity but its content. This file finds out which stored element each new one is, so that the fields
// which the Go type lacks stay with it. Where it cannot tell, a guess would lose those fields, or give them to another element.

// arrayMerge is the merge of one array. stored and before have the same length.
type arrayMerge struct {
	stored, before, after []any

	origins []int  // for each element of after, its position in before, or -1
	isKept  []bool // for each element of before
}

// mergeArrays returns the new elements, with what the stored ones have beyond their encoding by the Go type.
func (m *merger) mergeArrays(stored, before, after []any) []any {
	if len(stored) != len(before) {
		return after
	}

	a := arrayMerge{stored: stored, before: before, after: after, origins: slices.Repeat([]int{-1}, len(after))}
	a.isKept = make([]bool, len(before))
	m.atStake = cmp.Or(m.atStake, a.matchUnchanged())
	a.matchChanged()

	hasNew := slices.Contains(a.origins, -1)
	for i, isKept := range a.isKept {
		if isKept {
			continue
		}
		m.moves.leave(stored[i], before[i], true)
		if hasNew { // it may be the same one
			m.atStake = cmp.Or(m.atStake, unknownKey(stored[i], before[i]))
		}
	}

	for j, i := range a.origins {
		switch {
		case i < 0:
			m.moves.arrive(after[j], true)
		case reflect.DeepEqual(before[i], after[j]):
			after[j] = stored[i]
		default:
			after[j] = m.mergeTrees(stored[i], before[i], after[j])
		}
	}
	return after
}

func (a *arrayMerge) match(i, j int) { a.origins[j], a.isKept[i] = i, true }

// matchUnchanged matches the elements with the same content. It returns an unknown key if some of several that look alike are gone, and
// they differ in the stored form.
func (a *arrayMerge) matchUnchanged() (atStake string) {
	was, now := positions(a.before, contentOf), positions(a.after, contentOf)
	for _, content := range slices.Sorted(maps.Keys(now)) {
		from, to := was[content], now[content]
		areInPlace := len(a.before) == len(a.after) && !slices.ContainsFunc(to, func(j int) bool { return !slices.Contains(from, j) })
		if areInPlace {
			from = to
		}

		for n, i := range from {
			if n < len(to) {
				a.match(i, to[n])
			}
			if len(to) < len(from) && !reflect.DeepEqual(a.stored[i], a.stored[from[0]]) {
				atStake = cmp.Or(atStake, unknownKey(a.stored[i], a.before[i]), unknownKey(a.stored[from[0]], a.before[i]))
			}
		}
	}
	return atStake
}

// matchChanged matches the objects that were changed in their places, and keep a field that no other element has, such as a name. After a
// shift, a new element could merely have taken over that field, such as the seat of one that was removed.
func (a *arrayMerge) matchChanged() {
	isShifted := len(a.before) != len(a.after)
	for j, i := range a.origins {
		isShifted = isShifted || (i >= 0 && i != j)
	}
	if isShifted {
		return
	}

	was, now := positions(a.before, fieldsOf), positions(a.after, fieldsOf)
	for j, element := range a.after {
		isOwn := func(field string) bool { return slices.Equal(was[field], []int{j}) && len(now[field]) == 1 }
		isAnothers := func(field string) bool { return len(was[field]) == 1 && was[field][0] != j && !a.isKept[was[field][0]] }
		if fields := fieldsOf(element); a.origins[j] < 0 && slices.ContainsFunc(fields, isOwn) && !slices.ContainsFunc(fields, isAnothers) {
			a.match(j, j)
		}
	}
}

// positions returns where the elements with each trait are.
func positions(elements []any, traitsOf func(any) []string) map[string][]int {
	all := map[string][]int{}
	for i, element := range elements {
		for _, trait := range traitsOf(element) {
			all[trait] = append(all[trait], i)
		}
	}
	return all
}

func contentOf(element any) []string { return []string{string(jsonvalue.EncodeExact(element))} }

// fieldsOf returns each field of an object that can tell it from others, with its value.
func fieldsOf(element any) (all []string) {
	fields, _ := element.(map[string]any)
	for key, value := range fields {
		if _, isFlag := value.(bool); !isFlag && !isBlank(value) {
			all = append(all, contentOf([]any{key, value})...)
		}
	}
	return all
}

// unknownKey returns a key at any depth that a stored value has, and its encoding by the Go type lacks, or "". A blank field does not
// count, since the type may only have omitted it.
func unknownKey(stored, before any) (key string) {
	switch stored := stored.(type) {
	case []any:
		known, _ := before.([]any)
		for i := range min(len(stored), len(known)) {
			key = cmp.Or(key, unknownKey(stored[i], known[i]))
		}
	case map[string]any:
		known, _ := before.(map[string]any)
		rest := maps.Clone(stored)
		for _, name := range slices.Sorted(maps.Keys(known)) {
			at := storedKey(name, stored, known, nil)
			key = cmp.Or(key, unknownKey(stored[at], known[name]))
			delete(rest, at)
		}
		for _, name := range slices.Sorted(maps.Keys(rest)) {
			if !isBlank(rest[name]) {
				key = cmp.Or(key, name)
			}
		}
	}
	return key
}

func isBlank(value any) bool {
	return slices.Contains([]string{"null", "false", "0", `""`, "[]", "{}"}, string(jsonvalue.EncodeExact(value)))
}
