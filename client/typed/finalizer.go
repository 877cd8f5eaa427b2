package typed

import (
	"context"
	"slices"

	"holdfast/api"
)

// Release removes a finalizer from an item that Insert or a read has returned. It succeeds if the item does not have that finalizer. It
// never changes a later item with the same name, and fails with errkind.NotFound instead.
//
// After the last finalizer of an item that is being deleted, the cluster soon removes the item. Only the managers release "children".
func (t *Table[T]) Release(ctx context.Context, item Item[T], finalizer string) error {
	return t.modifyItem(ctx, item, func(stored *api.Resource) (*api.Resource, error) {
		next := *stored
		next.Finalizers = slices.DeleteFunc(slices.Clone(stored.Finalizers), func(name string) bool { return name == finalizer })
		return &next, nil
	})
}
