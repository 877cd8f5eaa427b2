package typed

import (
	"cmp"
	"context"
	"fmt"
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
// cluster: Sync waits for the client's own writes. Each read decodes its items anew, so callers may change them.
type Cache[T any] struct {
	table   *Table[T]
	indexes []func(T) []string
	stopped chan struct{} // closed when the cache no longer follows the table
	err     error         // why it has stopped
	seen    func() uint64 // returns the newest revision that the client has seen
	asks    chan struct{} // makes the watch ask for progress

	mu        sync.RWMutex
	items     map[string]cached          // by name, in lower case
	byKey     map[string]map[string]bool // the names with each index key
	misfits   map[string]bool            // names of the items that no index could decode
	listeners map[*listener]bool
	revision  uint64
	advanced  chan struct{} // closed and replaced when revision rises
	outage    error         // why the watch is interrupted, or nil
}

type cached struct {
	resource *api.Resource
	keys     []string
}

// change is a resource as it was and as it is. One of them may be nil.
type change struct{ before, after *api.Resource }

// isOfStatus reports whether nothing but the status has changed. The generation alone does not show that: it repeats after a restore.
func (c change) isOfStatus() bool {
	if c.before == nil || c.after == nil || c.before.Meta.Generation != c.after.Meta.Generation {
		return false
	}
	rest := *c.after
	rest.Meta, rest.Status = c.before.Meta, c.before.Status
	return c.before.Equal(&rest)
}

// listener is told about each change. It runs under the cache's lock.
type listener struct{ changed func(change) }

// Cache reads the whole table, and returns a cache that follows it until ctx ends. It keeps trying while no manager can be reached.
//
// Each index returns keys under which Find finds a value. All indexes share their keys, so give those of different indexes a prefix each,
// such as "owner=".
func (t *Table[T]) Cache(ctx context.Context, indexes ...func(T) []string) (*Cache[T], error) {
	c, filled := newCache(t, indexes), make(chan struct{})
	go func() {
		defer close(c.stopped)
		c.err = errStopped(t.kind, c.follow(latest(ctx), sync.OnceFunc(func() { close(filled) })))
	}()
	select {
	case <-filled:
		return c, nil
	case <-c.stopped:
		return nil, c.err
	}
}

// errStopped returns the error of a cache whose watch has ended, since a reader of the cache has never seen that watch.
func errStopped(kind string, cause error) error {
	return &errkind.Error{
		Kind: errkind.Of(cause), Msg: fmt.Sprintf("the cache of the table %s has stopped: %v", kind, cause),
		Hint: errkind.Hint(cause), Err: cause,
	}
}

func newCache[T any](t *Table[T], indexes []func(T) []string) *Cache[T] {
	return &Cache[T]{
		table: t, indexes: indexes, stopped: make(chan struct{}),
		seen: t.c.Revision, asks: make(chan struct{}, 1), advanced: make(chan struct{}), misfits: map[string]bool{},
		items: map[string]cached{}, byKey: map[string]map[string]bool{}, listeners: map[*listener]bool{},
	}
}

// follow watches the table. It reads the table again if it has fallen behind the history.
func (c *Cache[T]) follow(ctx context.Context, filled func()) (err error) {
	opts := client.WatchOptions{
		Kinds: []holdfast.Kind{resources}, Selector: c.table.selector(""), Initial: true, Progress: true, AskProgress: c.asks,
		OnBreak: c.setOutage,
	}
	for {
		var b batch
		for b, err = range batches(watchPatiently(ctx, c.table.c, opts)) {
			if err == nil {
				c.apply(b)
				filled()
			}
		}
		if mayRecover := errkind.Is(err, errkind.OutOfRange) || isTemporary(err); !mayRecover {
			return err
		}
		c.setOutage(err)
		if !pause(ctx, retryPause) {
			return ended(ctx, "the cache's context has ended")
		}
	}
}

func (c *Cache[T]) setOutage(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.outage = err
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
	c.outage = nil
	c.advance(b.revision)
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
	delete(c.misfits, name)
	if r != nil {
		keys, fits := c.keysOf(r)
		c.items[name] = cached{r, keys}
		if !fits {
			c.misfits[name] = true
		}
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

func (c *Cache[T]) keysOf(r *api.Resource) (keys []string, fits bool) {
	if len(c.indexes) == 0 {
		return nil, true
	}
	item, err := c.table.decode(r)
	if err != nil { // the reads report it
		return nil, false
	}
	for _, index := range c.indexes {
		keys = append(keys, index(item.Value)...)
	}
	return keys, true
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

// Get returns an item. It fails as Table.Get does, and with Err once the cache has stopped.
func (c *Cache[T]) Get(name string) (Item[T], error) {
	if err := c.Err(); err != nil {
		return Item[T]{}, err
	}
	c.mu.RLock()
	r := c.items[strings.ToLower(name)].resource
	c.mu.RUnlock()
	if r == nil {
		return Item[T]{}, c.table.notFound(name)
	}
	return c.table.decode(r)
}

// Items returns all items, in the order of their names. If the JSON of some items does not fit T, it returns the others, and the errors of
// those items, which are of the kind errkind.Invalid. Once the cache has stopped, it returns only Err.
func (c *Cache[T]) Items() ([]Item[T], error) {
	if err := c.Err(); err != nil {
		return nil, err
	}
	return c.table.decodeAll(c.all())
}

// Find returns the items for which an index has returned a key, in the order of their names. It fails as Items does, since any item that
// does not fit T might have the key.
func (c *Cache[T]) Find(key string) ([]Item[T], error) {
	if err := c.Err(); err != nil {
		return nil, err
	}
	return c.table.decodeAll(c.withKey(key))
}

// List is Items without an error. It leaves out the items that do not fit T, and still answers when the cache has stopped.
//
// Deprecated: Use Items, which reports both.
func (c *Cache[T]) List() []Item[T] {
	items, _ := c.table.decodeAll(c.all())
	return items
}

// By is Find without an error. It leaves out the items that do not fit T, and still answers when the cache has stopped.
//
// Deprecated: Use Find, which reports both.
func (c *Cache[T]) By(key string) []Item[T] {
	items, _ := c.table.decodeAll(c.withKey(key))
	return items
}

func (c *Cache[T]) all() []*api.Resource {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.named(slices.Collect(maps.Keys(c.items)))
}

// withKey returns the resources that have an index key, and those whose keys are unknown.
func (c *Cache[T]) withKey(key string) []*api.Resource {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.named(slices.AppendSeq(slices.Collect(maps.Keys(c.byKey[key])), maps.Keys(c.misfits)))
}

// named returns resources in the order of their names. The caller holds the lock.
func (c *Cache[T]) named(names []string) []*api.Resource {
	slices.Sort(names)
	all := make([]*api.Resource, len(names))
	for i, name := range names {
		all[i] = c.items[name].resource
	}
	return all
}

// Err returns nil while the cache follows its table, and afterwards the reason why it has stopped: its context has ended, or the cluster
// no longer accepts the client. A cache does not stop because the managers are unreachable, or while it waits for the file with its
// certificate to be renewed: Stale reports that.
func (c *Cache[T]) Err() error {
	select {
	case <-c.stopped:
		return c.err
	default:
		return nil
	}
}

// Stale returns nil while the cache receives changes, and otherwise the reason why it does not. While its manager is gone, a cache answers
// reads from the last revision that it has seen, and keeps trying to reconnect.
func (c *Cache[T]) Stale() error {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return cmp.Or(c.Err(), c.outage)
}
