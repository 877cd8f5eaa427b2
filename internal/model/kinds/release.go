package kinds

import (
	"holdfast/api"
)

func release() Description[*api.Release] {
	return Description[*api.Release]{
		ReadOnly: true, // written when a stack is deployed
		Passing:  true,
		Fields:   []Field[*api.Release]{stack[*api.Release]()},
		Columns: []Column[*api.Release]{
			created[*api.Release](),
			{"ACTOR", (*api.Release).GetActor},
			{"MESSAGE", (*api.Release).GetMessage},
		},
	}
}
