package kinds

import (
	"strings"

	"holdfast/api"
	"holdfast/internal/model/scope"
)

// MayBeFence reports whether a resource expires, and is of a kind in which clients keep their sessions and leaderships. It is false for
// nil.
func MayBeFence(r *api.Resource) bool {
	return IsLeadership(r) || (Expires(r) && strings.EqualFold(r.Kind, scope.SessionKind))
}

// IsLeadership reports whether a resource stands for a leadership. It is false for nil.
func IsLeadership(r *api.Resource) bool {
	return Expires(r) && strings.EqualFold(r.Kind, scope.LeaderKind)
}
