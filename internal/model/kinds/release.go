package kinds

import (
	"holdfast/api"
	"holdfast/internal/cli/holds"
)

func release() Description[*api.Release] {
	return Description[*api.Release]{
		ReadOnly: true, // written when a stack is deployed
		Passing:  true,
		Fields:   []Field[*api.Release]{stack[*api.Release]()},
		Columns: []Column[*api.Release]{
			created[*api.Release](),
			{"ACTOR", holds.Text, (*api.Release).GetActor},
			{"MESSAGE", holds.Message, (*api.Release).GetMessage},
		},
	}
}
