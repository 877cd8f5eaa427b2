package ownership

import (
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// Delete removes a stored resource if it has neither finalizers nor children, and marks it otherwise. It leaves a marked resource as it is.
// The result has DeletedAt set if the resource still exists.
func Delete(tx *store.Tx, r *api.Resource) (*api.Resource, error) {
	if kinds.IsDeleting(r) {
		return r, nil
	}

	hasChildren := tx.HasChildren(r)
	if !hasChildren && len(r.Finalizers) == 0 {
		return store.Resources.Delete(tx, r.ID)
	}

	marked := *r
	marked.DeletedAt = store.Timestamp(tx.Now())
	if hasChildren {
		marked.Finalizers = append(slices.Clone(r.Finalizers), kinds.ChildrenFinalizer)
	}
	return store.Resources.Update(tx, &marked)
}

// Obstacle returns why Delete would not remove a stored resource at once, such as "has children". It returns "" if Delete would.
func Obstacle(tx *store.Tx, r *api.Resource) string {
	switch {
	case kinds.IsDeleting(r):
		return "is being deleted"
	case len(r.Finalizers) > 0:
		return "has finalizers (" + strings.Join(r.Finalizers, ", ") + ")"
	case tx.HasChildren(r):
		return "has children"
	}
	return ""
}

// Finish drops kinds.ChildrenFinalizer from a marked resource without children, or removes the resource if it has no other finalizers. It
// does nothing for any other resource, or for nil.
func Finish(tx *store.Tx, r *api.Resource) error {
	if !kinds.IsDeleting(r) || tx.HasChildren(r) {
		return nil
	}

	next := *r
	next.Finalizers = slices.DeleteFunc(slices.Clone(r.Finalizers), func(name string) bool { return name == kinds.ChildrenFinalizer })
	if len(next.Finalizers) == 0 {
		_, err := store.Resources.Delete(tx, r.ID)
		return err
	}
	_, err := store.Resources.Update(tx, &next)
	return err
}
