package query

import (
	"iter"
	"maps"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/selector"
	"holdfast/internal/wire/annotations"
	"holdfast/manager/state/store"
)

// shortcuts is what a filter knows about its selector, beyond By and Keep. Every object that the filter selects meets all of it.
type shortcuts struct {
	isPrepared bool

	operands []store.By // of By
	prefixes []string   // of which names have one

	labels        selector.Selector // the requirements for labels in the selector's text
	labelMap      map[string]string // those in its field labels
	labelsSuffice bool              // Keep tests nothing else
}

func newShortcuts(s *holdfast.Selector, operands []store.By, w where) shortcuts {
	made := shortcuts{isPrepared: true, operands: operands, prefixes: s.NamePrefixes, labelMap: s.Labels}
	made.labels, made.labelsSuffice = w.rest.OfLabels()
	return made
}

// hasLabels reports whether encoded annotations meet the requirements for labels.
func (s *shortcuts) hasLabels(a annotations.Encoded) bool {
	if !s.labels.MatchesEncoded(a) {
		return false
	}
	for key, wanted := range s.labelMap {
		value, exists := a.Label(key)
		acceptsAny := wanted == ""
		if !exists || (!acceptsAny && string(value) != wanted) {
			return false
		}
	}
	return true
}

// labelValues yields each label that must have one of some values.
func (s *shortcuts) labelValues() iter.Seq2[string, []string] {
	return func(yield func(string, []string) bool) {
		for key, values := range s.labels.Sets() {
			if !yield(key, values) {
				return
			}
		}
		for key, value := range s.labelMap {
			if value != "" && !yield(key, []string{value}) {
				return
			}
		}
	}
}

// Cues returns cues for the changes that may concern the filter. Each one alone covers all selected objects. If there are several, the
// selector does not show which one is the narrowest. There is none if any object may be selected.
func (f Filter) Cues() []store.Cue {
	// A value in an index usually stands for few objects, but a kind of resource does not.
	for _, by := range f.shortcuts.operands {
		if index, values, ok := by.Exact(); ok && index != kinds.FieldResourceKind {
			return []store.Cue{{Index: index, Values: values}}
		}
	}
	if cues := f.shortcuts.cues(f.resourceKind); len(cues) > 0 {
		return cues
	}
	if index, values, ok := f.By.Exact(); ok {
		return []store.Cue{{Index: index, Values: values}}
	}
	return nil
}

// cues returns those for the prefixes and for each label that must exist.
func (s *shortcuts) cues(resourceKind string) (all []store.Cue) {
	if len(s.prefixes) > 0 && !slices.Contains(s.prefixes, "") {
		all = append(all, store.PrefixCue(resourceKind, s.prefixes))
	}

	for key, values := range s.labels.Sets() {
		all = append(all, store.LabelCue(resourceKind, key, values))
	}
	for key := range s.labels.Existing() {
		all = append(all, store.LabelCue(resourceKind, key, nil))
	}
	for _, key := range slices.Sorted(maps.Keys(s.labelMap)) {
		var values []string
		if value := s.labelMap[key]; value != "" {
			values = []string{value}
		}
		all = append(all, store.LabelCue(resourceKind, key, values))
	}
	return all
}
