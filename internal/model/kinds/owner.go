package kinds

import (
	"strings"

	"holdfast/api"
)

// The fields of resources for owners and finalizers. Older cluster formats have no such resources, so they lack no key of these indexes.
const (
	// FieldOwner has the KIND/NAME of a resource's owner, in lower case.
	FieldOwner = "owner"
	// FieldDeleting has the value "true" for a resource that is being deleted.
	FieldDeleting = "deleting"
)

// ChildrenFinalizer is the finalizer that the managers give to a resource that is deleted while it has children. Its removal tells
// controllers that their cleanup may begin.
const ChildrenFinalizer = "children"

// IsDeleting reports whether a resource was deleted, and still waits for its finalizers or its children. r may be nil.
func IsDeleting(r *api.Resource) bool { return r.GetDeletedAt() != nil }

// OwnerKey returns the value of FieldOwner that the children of a resource have.
func OwnerKey(r *api.Resource) string {
	return strings.ToLower(QualifiedName(r.Kind, r.Annotations.Name))
}

func ownerKeys(r *api.Resource) []string {
	if r.Owner == "" {
		return nil
	}
	return []string{strings.ToLower(r.Owner)}
}

func deletingKeys(r *api.Resource) []string {
	if !IsDeleting(r) {
		return nil
	}
	return []string{"true"}
}
