package typed

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
)

// Cache holds the items of a table in memory, and follows their changes. It always shows a whole revision, which may be a moment behind the
// cluster. Each read decodes its items anew, so callers may change them.
type Cache[T any] struct {
	table   *Table[T]
	indexes []func(T) []string
	stopped chan struct{} // closed when the cache no longer follows the table
	err     error         // why it has stopped

	mu        sync.RWMutex
	items     map[string]cached          // by name, in lower case
	byKey     map[string]map[string]bool // the names with each index key
	listeners map[*listener]bool
}

type cached struct {
	resource *api.Resource
	keys     []string
}

// change is a resource as it was and as it is. One of them may be nil.
type change struct{ before, after *api.Resource }

// listener is told about each change. It runs under the cache's lock.
type listener struct{ changed func(change) }

// Cache reads the whole table, and returns a cache that follows it until ctx ends. Each index returns keys under which By finds a value.
// All indexes share their keys, so give those of different indexes a prefix each, such as "owner=".
func (t *Table[T]) Cache(ctx context.Context, indexes ...func(T) []string) (*Cache[T], error) {
	c, filled := newCache(t, indexes), make(chan struct{})
	go func() {
		defer close(c.stopped)
		c.err = c.follow(latest(ctx), sync.OnceFunc(func() { close(filled) }))
	}()
	select {
	case <-filled:
		return c, nil
	case <-c.stopped:
		return nil, c.err
	}
}

func newCache[T any](t *Table[T], indexes []func(T) []string) *Cache[T] {
	return &Cache[T]{
		table: t, indexes: indexes, stopped: make(chan struct{}),
		items: map[string]cached{}, byKey: map[string]map[string]bool{}, listeners: map[*listener]bool{},
	}
}

// follow watches the table. It reads the table again if it has fallen behind the history.
func (c *Cache[T]) follow(ctx context.Context, filled func()) (err error) {
	opts := client.WatchOptions{Kinds: []holdfast.Kind{resources}, Selector: c.table.selector(""), Initial: true}
	for wasFilled := false; ; {
		var b batch
		for b, err = range batches(c.table.c.Watch(ctx, opts)) {
			if err == nil {
				c.apply(b)
				wasFilled = true
				filled()
			}
		}
		mayRecover := errkind.Is(err, errkind.OutOfRange) || wasFilled && isTemporary(err)
		if !mayRecover || !pause(ctx, retryPause) {
			return err
		}
	}
}

// apply adds the changes of a revision to the cache, or replaces its content with a new list.
func (c *Cache[T]) apply(b batch) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var gone map[string]cached
	if b.synced {
		gone = maps.Clone(c.items)
	}
	for _, e := range b.events {
		r := e.Object.GetResource()
		name := keyFor(r).name
		delete(gone, name)
		if e.Action == holdfast.Action_ACTION_REMOVE {
			r = nil
		}
		c.set(name, r)
	}
	for name := range gone {
		c.set(name, nil)
	}
}

// set replaces an item, or removes it if r is nil.
func (c *Cache[T]) set(name string, r *api.Resource) {
	old := c.items[name]
	if old.resource.Equal(r) { // a new list has mostly what the cache has
		return
	}
	for _, key := range old.keys {
		delete(c.byKey[key], name)
		if len(c.byKey[key]) == 0 {
			delete(c.byKey, key)
		}
	}
	delete(c.items, name)
	if r != nil {
		c.items[name] = cached{r, c.keysOf(r)}
	}
	for _, key := range c.items[name].keys {
		if c.byKey[key] == nil {
			c.byKey[key] = map[string]bool{}
		}
		c.byKey[key][name] = true
	}
	for l := range c.listeners {
		l.changed(change{old.resource, r})
	}
}

func (c *Cache[T]) keysOf(r *api.Resource) (keys []string) {
	if len(c.indexes) == 0 {
		return nil
	}
	item, err := c.table.decode(r)
	if err != nil { // Get reports it
		return nil
	}
	for _, index := range c.indexes {
		keys = append(keys, index(item.Value)...)
	}
	return keys
}

// listen calls changed for each resource in the cache, and then for each change until stop is called.
func (c *Cache[T]) listen(changed func(change)) (stop func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(c.items)) {
		changed(change{after: c.items[name].resource})
	}
	l := &listener{changed}
	c.listeners[l] = true
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.listeners, l)
	}
}

// Get returns an item. It fails as Table.Get does.
func (c *Cache[T]) Get(name string) (Item[T], error) {
	c.mu.RLock()
	r := c.items[strings.ToLower(name)].resource
	c.mu.RUnlock()
	if r == nil {
		return Item[T]{}, c.table.notFound(name)
	}
	return c.table.decode(r)
}

// List returns all items, in the order of their names. It leaves out those whose JSON does not fit T.
func (c *Cache[T]) List() []Item[T] {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.decode(slices.Sorted(maps.Keys(c.items)))
}

// By returns the items for which an index has returned a key, in the order of their names.
func (c *Cache[T]) By(key string) []Item[T] {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.decode(slices.Sorted(maps.Keys(c.byKey[key])))
}

func (c *Cache[T]) decode(names []string) []Item[T] {
	all := make([]Item[T], 0, len(names))
	for _, name := range names {
		if item, err := c.table.decode(c.items[name].resource); err == nil {
			all = append(all, item)
		}
	}
	return all
}

// Err returns nil while the cache follows its table, and afterwards the reason why it has stopped: its context has ended, or the cluster
// no longer accepts the client.
func (c *Cache[T]) Err() error {
	select {
	case <-c.stopped:
		return c.err
	default:
		return nil
	}
}
