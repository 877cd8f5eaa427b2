package kinds

import (
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
)

// An extension defines a kind of resource. The extension's name is the name of that kind.
func extension() Description[*api.Extension] {
	return Description[*api.Extension]{
		UniqueNames: true,
		Columns:     []Column[*api.Extension]{{"DESCRIPTION", (*api.Extension).GetDescription}},
		Check: func(v View, old, now *api.Extension) error {
			switch {
			case old == nil, now != nil && changesOnlySettings(old, now):
				return nil
			case now != nil:
				return errkind.New(errkind.Refused, "cannot be changed").
					WithHint("create another extension; only the schema and max_versions can change")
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
	changesSettings := !now.Schema.Equal(old.Schema) || now.MaxVersions != old.MaxVersions
	return changesSettings && now.Annotations.Equal(old.Annotations) && now.Description == old.Description
}
