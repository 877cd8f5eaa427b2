package objectapi

import (
	"cmp"
	"fmt"

	"github.com/gogo/protobuf/types"

	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire/jsonvalue"
)

// warnings returns what is accepted in some operations, but is probably a mistake.
func warnings(operations []*holdfast.Operation) (all []string) {
	for _, o := range operations {
		r := cmp.Or(o.GetCreate().GetResource(), o.GetUpdate().GetObject().GetResource(), o.GetPut().GetResource())
		if r == nil {
			continue
		}
		check := func(field string, a *types.Any) {
			const text = "resource %s: %s is JSON, but has no type URL, so it is stored as opaque bytes; set type_url to %q"
			if jsonvalue.IsUnmarked(a) {
				all = append(all, fmt.Sprintf(text, kinds.QualifiedName(r.Kind, r.Annotations.Name), field, jsonvalue.TypeURL))
			}
		}
		check("payload", r.Payload)
		check("status", r.Status)
	}
	return all
}
