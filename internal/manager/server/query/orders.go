package query

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"sort"
	"sync"
	"time"

	"holdfast/manager/state/store"
)

const (
	// maxOrders and maxOrderedIDs limit what Orders holds, to about 100 MiB. The newest order is kept whatever its length.
	maxOrders     = 1024
	maxOrderedIDs = 2_000_000
	// orderLife is how long an order is kept after its last use.
	orderLife = 15 * time.Second
)

// Selection is the part of a request that determines the objects of a list and their order.
type Selection interface {
	Marshal() ([]byte, error)
}

// Orders remembers the order of lists that clients read in pages. Without it, each page would select and sort the whole list again, since
// most orders have no index, and each reply counts the remaining objects.
//
// An order is computed for the second page, because many clients never ask for one. It is only a cache: a manager that lacks an order
// computes it again from the revision in the token. The zero value is ready to use, and safe for concurrent use.
type Orders struct {
	mu   sync.Mutex
	kept []*order // the least recently used one first
}

type orderKey struct {
	table     *store.AnyTable
	revision  uint64
	selection [sha256.Size]byte // a digest, because a request can be large
}

type order struct {
	key    orderKey
	ids    []string
	expiry *time.Timer
}

// get returns the IDs of a list. ok is false if they are not kept.
func (o *Orders) get(key orderKey) (ids []string, ok bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	i := slices.IndexFunc(o.kept, func(one *order) bool { return one.key == key })
	if i < 0 {
		return nil, false
	}
	found := o.kept[i]
	found.expiry.Reset(orderLife)
	o.kept = append(slices.Delete(o.kept, i, i+1), found)
	return found.ids, true
}

func (o *Orders) put(key orderKey, ids []string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	total := len(ids)
	for _, one := range o.kept {
		total += len(one.ids)
	}
	for len(o.kept) >= maxOrders || len(o.kept) > 0 && total > maxOrderedIDs {
		total -= len(o.kept[0].ids)
		o.kept[0].expiry.Stop()
		o.kept = slices.Delete(o.kept, 0, 1)
	}
	added := &order{key: key, ids: ids}
	added.expiry = time.AfterFunc(orderLife, func() { o.forget(added) })
	o.kept = append(o.kept, added)
}

func (o *Orders) forget(expired *order) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.kept = slices.DeleteFunc(o.kept, func(one *order) bool { return one == expired })
}

// continues reports whether the list is a later page, whose order may be known.
func (l *List) continues() bool { return l.After != "" && l.Orders != nil }

// rest returns the IDs of the objects after l.After.
func (l *List) rest(tx store.ReadTx) ([]string, error) {
	after, err := l.itemOf(tx, l.After)
	if err != nil {
		return nil, err
	}
	selection, err := l.Selection.Marshal()
	if err != nil {
		return nil, fmt.Errorf("encode the selection of a list: %w", err)
	}
	key := orderKey{l.Table, tx.Revision(), sha256.Sum256(selection)}
	ids, known := l.Orders.get(key)
	if !known {
		whole := *l
		whole.After = ""
		if ids, err = whole.IDs(tx); err != nil {
			return nil, err
		}
		l.Orders.put(key, ids)
	}
	return ids[sort.Search(len(ids), func(i int) bool {
		at, err := l.itemOf(tx, ids[i])
		return err != nil || l.compare(at, after) > 0
	}):], nil
}
