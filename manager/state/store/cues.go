package store

import (
	"strings"

	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
)

// Names' prefixes and labels have no index, which would slow down every write. A sleeper can still wait for them: their values are
// computed for a change only while somebody does.

// Cue is something that a reader can wait for: a change to an object that has, or had before, one of some values. Index and each of the
// values make a Value, and AnyTable.Values returns an object's values for the index.
type Cue struct {
	Index  string
	Values []string
}

// The indexes that exist only for cues. The values of the last two begin with the kind of a resource.
const (
	cuePrefix       = "cue-prefix"
	cueLabel        = "cue-label"
	cuePrefixOfKind = "cue-kind-prefix"
	cueLabelOfKind  = "cue-kind-label"
)

// maxCuePrefix limits the work for a long name. A longer prefix is shortened, and so wakes its reader for more names.
const maxCuePrefix = 256

// PrefixCue returns the cue for the objects whose names begin with one of some prefixes, ignoring case. resourceKind may be empty.
func PrefixCue(resourceKind string, prefixes []string) Cue {
	cue := Cue{Index: cuePrefix}
	if resourceKind != "" {
		cue.Index = cuePrefixOfKind
	}
	for _, prefix := range prefixes {
		prefix = strings.ToLower(prefix)
		cue.Values = append(cue.Values, cueHead(resourceKind)+prefix[:min(len(prefix), maxCuePrefix)])
	}
	return cue
}

// LabelCue returns the cue for the objects whose label has one of some values, or any value if there are none. resourceKind may be empty.
func LabelCue(resourceKind, key string, values []string) Cue {
	cue := Cue{Index: cueLabel}
	if resourceKind != "" {
		cue.Index = cueLabelOfKind
	}
	head := cueHead(resourceKind) + key
	if len(values) == 0 {
		cue.Values = []string{head}
	}
	for _, value := range values {
		cue.Values = append(cue.Values, head+"="+value)
	}
	return cue
}

func cueHead(resourceKind string) string { return strings.ToLower(resourceKind) + "/" }

// wakingField returns the field of an index that a sleeper can wait for, or nil if there is none.
func (t *AnyTable) wakingField(index string) *field {
	switch index {
	case cuePrefix:
		return &field{Values: func(o state.Object) []string { return t.prefixesOf(cueHead(""), o) }}
	case cuePrefixOfKind:
		return &field{Values: func(o state.Object) []string { return t.prefixesOf(cueHead(kinds.ResourceKind(o)), o) }}
	case cueLabel:
		return &field{Values: func(o state.Object) []string { return t.labelsOf(cueHead(""), o) }}
	case cueLabelOfKind:
		return &field{Values: func(o state.Object) []string { return t.labelsOf(cueHead(kinds.ResourceKind(o)), o) }}
	}
	return t.index(index)
}

// prefixesOf returns each prefix of an object's name, after a head.
func (t *AnyTable) prefixesOf(head string, o state.Object) (all []string) {
	for _, name := range t.index(kinds.FieldName).Values(o) {
		whole := head + name[:min(len(name), maxCuePrefix)]
		for end := len(head); end <= len(whole); end++ {
			all = append(all, whole[:end])
		}
	}
	return all
}

// labelsOf returns each label of an object with and without its value, after a head.
func (t *AnyTable) labelsOf(head string, o state.Object) (all []string) {
	for key, value := range t.config.Kind.Labels(o) {
		whole := head + key + "=" + value
		all = append(all, whole, whole[:len(head)+len(key)])
	}
	return all
}
