package kinds

import (
	"slices"
	"strconv"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/cli/holds"
)

// An extension defines a kind of resource. The extension's name is the name of that kind.
func extension() Description[*api.Extension] {
	return Description[*api.Extension]{
		UniqueNames: true,
		Columns:     []Column[*api.Extension]{{"DESCRIPTION", holds.Text, (*api.Extension).GetDescription}},
		Check: func(v View, old, now *api.Extension) error {
			switch {
			case old == nil, now != nil && changesOnlySettings(old, now):
				return checkIndexedLabels(now.GetIndexedLabels())
			case now != nil:
				return errkind.New(errkind.Refused, "cannot be changed").
					WithHint("create another extension; only the schema, max_versions and indexed_labels can change")
			}
			for r := range v.Having(holdfast.Kind_KIND_RESOURCE, FieldResourceKind, strings.ToLower(old.Annotations.Name)) {
				return errkind.New(errkind.Refused, "is used by the resource %s", r.Annotated().Name).
					WithHint("remove the resources of this kind first")
			}
			return nil
		},
	}
}

func changesOnlySettings(old, now *api.Extension) bool {
	hasSameIndexes := slices.EqualFunc(now.IndexedLabels, old.IndexedLabels, func(a, b api.IndexedLabel) bool { return a.Equal(&b) })
	changesSettings := !now.Schema.Equal(old.Schema) || now.MaxVersions != old.MaxVersions || !hasSameIndexes
	return changesSettings && now.Annotations.Equal(old.Annotations) && now.Description == old.Description
}

// MaxIndexedLabels is how many labels a kind can index. Each costs every manager memory, and time at each write.
const MaxIndexedLabels = 8

func checkIndexedLabels(all []api.IndexedLabel) error {
	if len(all) > MaxIndexedLabels {
		e := errkind.New(errkind.Limit, "has %d entries, at most %d are allowed", len(all), MaxIndexedLabels)
		e.Field, e.Max = "indexed_labels", strconv.Itoa(MaxIndexedLabels)
		return e
	}

	for i, l := range all {
		// A key that a selector cannot name is a mistake, such as "tier=front".
		s, err := Resource().ParseSelector(l.Key)
		if err != nil || strings.HasPrefix(l.Key, ".") || !slices.Equal(slices.Collect(s.Existing()), []string{l.Key}) {
			return errkind.Field("indexed_labels", "%.100q is not the key of a label", l.Key)
		}
		if slices.ContainsFunc(all[:i], func(other api.IndexedLabel) bool { return other.Key == l.Key }) {
			return errkind.Field("indexed_labels", "has the key %s twice", l.Key)
		}
	}
	return nil
}

// LabelField returns the field of the error that says that the value of a unique label is taken.
func LabelField(key string) string { return "labels." + key }
