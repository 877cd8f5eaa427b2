package store

import (
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
)

// The rules for owners need the following reads. They run under the write lock, so they decode no resource.

// OwnerLink is what the rules need to know about an owner.
type OwnerLink struct {
	Owner      string // KIND/NAME of its own owner, or ""
	IsDeleting bool
	Expires    bool
}

// OwnersNamed returns the resources with a KIND/NAME, ignoring case. There are several only if an early release has stored duplicates.
func (tx *Tx) OwnersNamed(qualifiedName string) (found []OwnerLink) {
	kind, name, _ := strings.Cut(strings.ToLower(qualifiedName), "/")
	for id := range Resources.having(tx, kinds.FieldName, name) {
		data := Resources.Data(tx, id)
		if Resources.objects.resourceKind(data) != kind {
			continue
		}

		found = append(found, OwnerLink{
			Owner:      string(part(data, fieldResourceOwner)),
			IsDeleting: part(data, fieldResourceDeletedAt) != nil,
			Expires:    part(data, fieldResourceTTL) != nil || part(data, fieldResourceSession) != nil,
		})
	}
	return found
}

// HasChildren reports whether a resource is the owner of another one.
func (tx *Tx) HasChildren(r *api.Resource) bool {
	for range Resources.having(tx, kinds.FieldOwner, kinds.OwnerKey(r)) {
		return true
	}
	return false
}

// ChildIDs returns the lowest IDs above a given one among the children of a resource, in order, and at most limit of them. ownerKey is the
// result of kinds.OwnerKey. It seeks to the first ID, and does not scan those before it.
func (tx *Tx) ChildIDs(ownerKey, after string, limit int) (ids []string) {
	t := Resources.AnyTable
	value := indexValue(slices.Index(t.kept, t.index(kinds.FieldOwner)), ownerKey)
	for key := range tx.root.keys.within(t.objects, indexKey(value, ""), indexKey(value, after+"\x00")) {
		if len(ids) == limit {
			break
		}
		id := string(idIn(key))
		if tx.ahead.at(objectKey{t.Kind(), id}) == nil {
			ids = append(ids, id)
		}
	}

	for _, id := range tx.ahead.having(t.Kind(), value) {
		if id > after {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids[:min(len(ids), limit)]
}

// continuesDeletion reports whether a change leaves a resource marked as deleted, and adds nothing but what the managers store with that.
// The limit for the size of an object does not apply to it, or a resource of the maximum size could never be deleted.
func continuesDeletion(c state.Change) bool {
	old, _ := c.Old.(*api.Resource)
	now, _ := c.New.(*api.Resource)
	return old != nil && kinds.IsDeleting(now) && contentOf(now) <= contentOf(old)
}
