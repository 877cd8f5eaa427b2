package kinds

import "holdfast/api"

func config() Description[*api.Config] {
	return Description[*api.Config]{
		UniqueNames: true,
		Fields:      []Field[*api.Config]{stack[*api.Config]()},
		Columns:     []Column[*api.Config]{created[*api.Config](), updated[*api.Config]()},
	}
}
