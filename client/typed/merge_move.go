package typed

import (
	"maps"
	"slices"
)

// moves notices an object that leaves one place, and appears at another one outside of its array. The merge goes by places, so the fields
// that the Go type lacks would be lost, or stay with the object that takes its place.
type moves struct {
	left    map[string]string // one of the unknown keys, by the object's content
	arrived map[string]bool
}

// leave notes a value that is no longer at its place. withParts adds the objects in it.
func (m *moves) leave(stored, before any, withParts bool) {
	key := unknownKey(stored, before)
	if key == "" {
		return
	}

	switch before := before.(type) {
	case []any:
		elements, _ := stored.([]any)
		for i := 0; withParts && i < min(len(elements), len(before)); i++ {
			m.leave(elements[i], before[i], true)
		}
	case map[string]any:
		if len(before) > 0 {
			m.left[contentOf(before)[0]] = key
		}
		fields, _ := stored.(map[string]any)
		for name, part := range before {
			if withParts {
				m.leave(fields[storedKey(name, fields, before, nil)], part, true)
			}
		}
	}
}

// arrive notes a value that is new at its place. withParts adds the objects in it.
func (m *moves) arrive(after any, withParts bool) {
	parts, _ := after.([]any)
	if fields, isObject := after.(map[string]any); isObject {
		m.arrived[contentOf(after)[0]], parts = true, slices.Collect(maps.Values(fields))
	}
	for i := 0; withParts && i < len(parts); i++ {
		m.arrive(parts[i], true)
	}
}

// atStake returns an unknown key of an object that has moved, or "".
func (m *moves) atStake() (key string) {
	for content := range m.arrived {
		key = max(key, m.left[content])
	}
	return key
}

// movedAndChanged returns an unknown key of a member of an object, if that member may have moved to another key, and changed on the way.
// The sign of that is a field that it had alone, and that a changed or new member has now instead.
func movedAndChanged(stored, before, after map[string]any) (key string) {
	holders := map[string][]string{}
	for name, member := range before {
		for _, field := range fieldsOf(member) {
			holders[field] = append(holders[field], name)
		}
	}

	for name, member := range after {
		for _, field := range fieldsOf(member) {
			from := holders[field]
			if len(from) == 1 && from[0] != name && !slices.Contains(fieldsOf(after[from[0]]), field) {
				key = max(key, unknownKey(stored[storedKey(from[0], stored, before, nil)], before[from[0]]))
			}
		}
	}
	return key
}
