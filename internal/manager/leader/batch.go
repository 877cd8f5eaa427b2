package leader

import "holdfast/manager/state/store"

// Batch keeps a transaction that changes many objects within the store's limits. The zero value is empty.
type Batch struct {
	count, bytes int
}

// Add counts an object of some size. A removed object counts too, because watchers get it as the previous object.
func (b *Batch) Add(bytes int) {
	b.count++
	b.bytes += bytes
}

// Room returns how many more objects the transaction can take, if they are small. If it is not 0, the next object may have any size.
func (b *Batch) Room() int {
	if b.bytes+store.MaxObjectBytes > store.MaxTransactionBytes {
		return 0
	}
	return store.MaxOperations - b.count
}
