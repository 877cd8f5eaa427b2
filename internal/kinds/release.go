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

// ReleaseOutcome is a stored release, or its summary in a stack's history.
type ReleaseOutcome interface {
	GetFailure() string
	GetNeverPromoted() bool
	GetAborted() bool
}

// IsSoundRelease reports whether the outcome of a release allows a rollback without a number to choose it.
func IsSoundRelease(r ReleaseOutcome) bool {
	return r.GetFailure() == "" && !r.GetNeverPromoted() && !r.GetAborted()
}
