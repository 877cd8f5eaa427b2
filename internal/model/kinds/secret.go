package kinds

import "holdfast/api"

func secret() Description[*api.Secret] {
	return Description[*api.Secret]{
		UniqueNames: true,
		Fields:      []Field[*api.Secret]{stack[*api.Secret]()},
		Columns:     []Column[*api.Secret]{created[*api.Secret](), updated[*api.Secret]()},
		Redact: func(s *api.Secret) *api.Secret {
			c := *s
			c.Spec.Data = nil
			return &c
		},
	}
}
