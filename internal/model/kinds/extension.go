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
			case old == nil:
				return nil
			case now != nil:
				return errkind.New(errkind.Refused, "cannot be changed").WithHint("create another extension")
			}
			for r := range v.Having(holdfast.Kind_KIND_RESOURCE, FieldResourceKind, strings.ToLower(old.Annotations.Name)) {
				return errkind.New(errkind.Refused, "is used by the resource %s", r.Annotated().Name).
					WithHint("remove the resources of this kind first")
			}
			return nil
		},
	}
}
