package kinds

import "holdfast/api"

// The sizes that the data of a secret and of a config must stay below.
const (
	SecretLimit = 512_000
	ConfigLimit = 1_024_000
)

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
