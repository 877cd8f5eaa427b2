package rights

import (
	"slices"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// checkOverlap refuses a selector that names kinds of resource, and can match nothing in them that the caller may read. An empty result
// would say that no such resource exists, and a precondition on it would always hold. The answer depends only on the selector.
func (r *Rights) checkOverlap(t *store.AnyTable, s *holdfast.Selector) error {
	where, err := t.Describe().ParseSelector(s.Where)
	if err != nil || t != store.Resources.AnyTable {
		return err
	}

	var kindSets, nameSets [][]string
	if len(s.Names) > 0 {
		nameSets = append(nameSets, s.Names)
	}
	for key, values := range where.Sets() {
		switch {
		case len(values) == 0:
		case key == "."+kinds.FieldResourceKind:
			kindSets = append(kindSets, values)
		case key == "."+kinds.FieldName:
			nameSets = append(nameSets, values)
		}
	}

	for _, either := range kindSets {
		if !slices.ContainsFunc(either, func(kind string) bool { return r.outsidePart(kind, nameSets, s.NamePrefixes) == "" }) {
			return r.lacks("read %.400s", r.outsidePart(either[0], nameSets, s.NamePrefixes))
		}
	}
	return nil
}

// outsidePart describes the requirement that no readable resource of a kind meets, or returns "". A resource must have a name from each of
// the sets, and one of the prefixes if there are any.
func (r *Rights) outsidePart(kind string, nameSets [][]string, prefixes []string) string {
	readable := r.prefixes(kind, false)
	if len(readable) == 0 {
		return "the kind " + kind
	}

	for _, names := range nameSets {
		if !slices.ContainsFunc(names, func(name string) bool { return r.covers(kind, name, false) }) {
			return kinds.QualifiedName(kind, names[0])
		}
	}

	overlaps := func(prefix string) bool {
		prefix = strings.ToLower(prefix)
		return slices.ContainsFunc(readable, func(own string) bool { return strings.HasPrefix(own, prefix) || strings.HasPrefix(prefix, own) })
	}
	if len(prefixes) > 0 && !slices.ContainsFunc(prefixes, overlaps) {
		return kinds.QualifiedName(kind, prefixes[0]) + "*"
	}
	return ""
}
