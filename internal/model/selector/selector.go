// Package selector matches objects by their labels and fields, with the syntax of Kubernetes' label selectors.
//
//	s, err := selector.Parse("tier in (web, cache), env != test, .name = shop")
//	…
//	ok := s.Matches(labels, fields)
//
// A selector is a list of requirements, and matches the objects that meet all of them:
//
//	selector    = [ requirement { "," requirement } ]
//	requirement = key                        exists
//	            | "!" key                    does not exist
//	            | key ( "=" | "==" ) value   exists and has this value
//	            | key "!=" value             does not exist, or does not have this value
//	            | key "in" set               exists and has one of these values
//	            | key "notin" set            does not exist, or has none of these values
//	set         = "(" value { "," value } ")"
//	key         = field | word | quoted
//	field       = "." word
//	value       = word | quoted
//	word        = characters other than whitespace and , ( ) = ! "
//	quoted      = any characters between double quotes, with \" for " and \\ for \
//
// Whitespace is allowed between tokens, and required between two words. "in" and "notin" are
// operators only if they follow a key and are not quoted. An empty value must be written as "",
// so that a forgotten value is an error.
//
// A key that starts with a dot is a field of the object; any other key is a label. A label
// whose own key starts with a dot cannot be selected. Every kind of object has the fields .id,
// .name, .version and .generation. The caller passes the other fields of a kind to Check. A
// field may have several values: it exists if it has at least one, and has each of them.
//
// A selector is limited to 4 KiB and 32 requirements, and a set to 64 values.
package selector

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"holdfast/errkind"
	"holdfast/internal/wire/annotations"
)

// Fields of every kind.
const (
	FieldID         = ".id"
	FieldName       = ".name"
	FieldVersion    = ".version"
	FieldGeneration = ".generation"
)

// Selector is a parsed selector. The zero value matches every object. It is immutable and safe for concurrent use.
type Selector struct {
	requirements []requirement // sorted, without duplicates
}

// requirement is one requirement of a selector.
type requirement struct {
	key    string
	op     operator
	values []string // of in and notIn: sorted, without duplicates
	column int      // column in the parsed text, only for errors
}

// operator says how a key is compared. "=" and "!=" are stored as in and notIn with one value.
type operator int

const (
	exists operator = iota
	absent
	in
	notIn
)

// Empty reports whether s has no requirements, and so matches every object.
func (s Selector) Empty() bool { return len(s.requirements) == 0 }

// Check returns an error if s uses a field that the kind does not have. known reports whether a
// kind has a field, which is given with its dot. It may be nil if the kind has only the fields
// of every kind.
func (s Selector) Check(known func(field string) bool) error {
	for _, r := range s.requirements {
		if !isField(r.key) || isCommon(r.key) || known != nil && known(r.key) {
			continue
		}
		return errkind.Field(path, "column %d: no such field: %s", r.column, shown(r.key)).
			WithHint("all kinds have the fields %s, %s, %s and %s; a key without a dot is a label",
				FieldID, FieldName, FieldVersion, FieldGeneration)
	}
	return nil
}

// Sets yields the key and the values of each requirement that lists the values which a key must have.
func (s Selector) Sets() iter.Seq2[string, []string] {
	return func(yield func(string, []string) bool) {
		for _, r := range s.requirements {
			if r.op == in && !yield(r.key, slices.Clone(r.values)) {
				return
			}
		}
	}
}

// WithoutSets returns s without those requirements of Sets for which drop returns true.
func (s Selector) WithoutSets(drop func(key string, values []string) bool) Selector {
	return Selector{slices.DeleteFunc(slices.Clone(s.requirements), func(r requirement) bool { return r.op == in && drop(r.key, r.values) })}
}

// Existing yields the key of each requirement that only asks for the key to exist.
func (s Selector) Existing() iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, r := range s.requirements {
			if r.op == exists && !yield(r.key) {
				return
			}
		}
	}
}

// OfLabels returns the requirements of s for labels. isWhole reports whether s has no others.
func (s Selector) OfLabels() (_ Selector, isWhole bool) {
	labels := slices.DeleteFunc(slices.Clone(s.requirements), func(r requirement) bool { return isField(r.key) })
	return Selector{labels}, len(labels) == len(s.requirements)
}

// Lower returns s with the values for a key in lower case.
func (s Selector) Lower(key string) Selector {
	requirements := slices.Clone(s.requirements)
	for i := range requirements {
		r := &requirements[i]
		r.values = slices.Clone(r.values)
		for j := range r.values {
			if r.key == key {
				r.values[j] = strings.ToLower(r.values[j])
			}
		}
	}
	return normal(requirements)
}

// Values returns all values that s compares a key with, whatever the operator.
func (s Selector) Values(key string) (all []string) {
	for _, r := range s.requirements {
		if r.key == key {
			all = append(all, r.values...)
		}
	}
	return all
}

// Matches reports whether s matches an object. fields returns the values of a field, which is
// given with its dot. It may be nil if s uses no fields.
func (s Selector) Matches(labels map[string]string, fields func(key string) []string) bool {
	for _, r := range s.requirements {
		if !r.matches(labels, fields) {
			return false
		}
	}
	return true
}

func (r requirement) matches(labels map[string]string, fields func(key string) []string) bool {
	var there, found bool
	if isField(r.key) {
		values := fields(r.key)
		there, found = len(values) > 0, slices.ContainsFunc(values, r.has)
	} else {
		var value string
		value, there = labels[r.key]
		found = there && r.has(value)
	}
	return r.holds(there, found)
}

// MatchesEncoded is like Matches for a selector without fields, and for labels that are not decoded. It allocates nothing.
func (s Selector) MatchesEncoded(labels annotations.Encoded) bool {
	for i := range s.requirements {
		r := &s.requirements[i]
		value, there := labels.Label(r.key)
		found := there && slices.ContainsFunc(r.values, func(wanted string) bool { return wanted == string(value) })
		if !r.holds(there, found) {
			return false
		}
	}
	return true
}

// holds reports whether a requirement is met, given whether its key exists, and whether it has one of the values.
func (r requirement) holds(there, found bool) bool {
	switch r.op {
	case exists:
		return there
	case absent:
		return !there
	case in:
		return found
	default:
		return !found
	}
}

func (r requirement) has(value string) bool {
	_, ok := slices.BinarySearch(r.values, value)
	return ok
}

// String returns the canonical text of s. Parse returns an equal selector for it. Two selectors
// are equal exactly if their canonical texts are.
func (s Selector) String() string {
	var b strings.Builder
	for i, r := range s.requirements {
		if i > 0 {
			b.WriteByte(',')
		}
		r.write(&b)
	}
	return b.String()
}

func (r requirement) write(b *strings.Builder) {
	if r.op == absent {
		b.WriteByte('!')
	}
	writeWord(b, r.key)
	if r.op == exists || r.op == absent {
		return
	}
	if len(r.values) == 1 {
		if r.op == notIn {
			b.WriteByte('!')
		}
		b.WriteByte('=')
		writeWord(b, r.values[0])
		return
	}
	if r.op == notIn {
		b.WriteString(" notin (")
	} else {
		b.WriteString(" in (")
	}
	for i, v := range r.values {
		if i > 0 {
			b.WriteByte(',')
		}
		writeWord(b, v)
	}
	b.WriteByte(')')
}

// writeWord writes s, in quotes if it needs them.
func writeWord(b *strings.Builder, s string) {
	if s != "" && !strings.ContainsFunc(s, endsWord) {
		b.WriteString(s)
		return
	}
	b.WriteByte('"')
	for i := range len(s) {
		if s[i] == '"' || s[i] == '\\' {
			b.WriteByte('\\')
		}
		b.WriteByte(s[i])
	}
	b.WriteByte('"')
}

// normal returns the selector for a list of requirements. It modifies the list.
func normal(requirements []requirement) Selector {
	for i := range requirements {
		r := &requirements[i]
		slices.Sort(r.values)
		r.values = slices.Compact(r.values)
	}
	// The sort is stable, so of equal requirements the first one is kept, with its column.
	slices.SortStableFunc(requirements, requirement.compare)
	return Selector{slices.CompactFunc(requirements, func(a, b requirement) bool {
		return a.compare(b) == 0
	})}
}

func (r requirement) compare(o requirement) int {
	return cmp.Or(cmp.Compare(r.key, o.key), cmp.Compare(r.op, o.op), slices.Compare(r.values, o.values))
}

func isField(key string) bool { return strings.HasPrefix(key, ".") }

func isCommon(field string) bool {
	switch field {
	case FieldID, FieldName, FieldVersion, FieldGeneration:
		return true
	default:
		return false
	}
}
