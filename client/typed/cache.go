package typed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/host/sleep"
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
	items     map[string]cached // by name, in lower case
	byKey     nameIndex         // by the keys that the indexes have returned
	byOwner   nameIndex         // by the owner's KIND/NAME, in lower case
	misfits   map[string]bool   // names of the items that no index could decode
	listeners map[*listener]bool
	revision  uint64
	advanced  chan struct{} // closed and replaced when revision rises
	outage    error         // why the watch is interrupted, or nil
}

type cached struct {
	resource *api.Resource
	keys     []string
	err      error // why the indexes could not read it, or nil
}

// nameIndex has the names of the items with each key.
type nameIndex map[string]map[string]bool

func (x nameIndex) add(name string, keys ...string) {
	for _, key := range keys {
		if x[key] == nil {
			x[key] = map[string]bool{}
		}
		x[key][name] = true
	}
}

func (x nameIndex) remove(name string, keys ...string) {
	for _, key := range keys {
		delete(x[key], name)
		if len(x[key]) == 0 {
			delete(x, key)
		}
	}
}

// change is a resource as it was and as it is. One of them may be nil.
type change struct {
	before, after *api.Resource
	isInitial     bool // the resource has not changed, but existed when the listener was added
}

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
// such as "color=". If an index panics, that is logged, and the cache treats the item as one whose JSON does not fit T.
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
		items: map[string]cached{}, byKey: nameIndex{}, byOwner: nameIndex{}, listeners: map[*listener]bool{},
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
		if !sleep.For(ctx, retryPause) {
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

	c.byKey.remove(name, old.keys...)
	c.byOwner.remove(name, strings.ToLower(old.resource.GetOwner()))
	delete(c.items, name)
	delete(c.misfits, name)

	if r != nil {
		keys, err := c.keysOf(r)
		c.items[name] = cached{r, keys, err}
		c.byKey.add(name, keys...)
		if err != nil {
			c.misfits[name] = true
		}
		if r.Owner != "" {
			c.byOwner.add(name, strings.ToLower(r.Owner))
		}
	}

	for l := range c.listeners {
		l.changed(change{before: old.resource, after: r})
	}
}

// keysOf returns the index keys of a resource. The reads report its error.
func (c *Cache[T]) keysOf(r *api.Resource) (keys []string, err error) {
	if len(c.indexes) == 0 {
		return nil, nil
	}

	err = contain(func() error {
		item, err := c.table.decode(r)
		if err != nil {
			return err
		}
		for _, index := range c.indexes {
			keys = append(keys, index(item.Value)...)
		}
		return nil
	})

	if p, isPanic := errors.AsType[*panicError](err); isPanic {
		name := r.Annotations.Name
		slog.Error("recovered from a panic in an index", "kind", c.table.kind, "name", name, "panic", p.value, "stack", p.stack)
		return nil, errkind.Field("value", "cannot be indexed: %v", p).On(c.table.kind, name)
	}
	return keys, err
}

// listen calls changed for each resource in the cache, and then for each change until stop is called.
func (c *Cache[T]) listen(changed func(change)) (stop func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(c.items)) {
		changed(change{after: c.items[name].resource, isInitial: true})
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
	one := c.lookUp(name)
	if one.resource == nil {
		return Item[T]{}, c.table.notFound(name)
	}
	return c.decode(one)
}

// lookUp returns the entry with a name. Its resource is nil if there is none.
func (c *Cache[T]) lookUp(name string) cached {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.items[strings.ToLower(name)]
}

// decode returns an entry as an item. If that fails, the item has all fields but its value.
func (c *Cache[T]) decode(one cached) (Item[T], error) {
	if one.err == nil {
		return c.table.decode(one.resource)
	}

	bare := *one.resource
	bare.Payload, bare.Status = nil, nil
	item, _ := c.table.decode(&bare) // nothing is left that could fail
	return item, one.err
}

// decodeAll returns the items that fit T, and the errors of the others.
func (c *Cache[T]) decodeAll(all []cached) ([]Item[T], error) {
	items := make([]Item[T], 0, len(all))
	var errs []error
	for _, one := range all {
		item, err := c.decode(one)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		items = append(items, item)
	}
	return items, errors.Join(errs...)
}

// Items returns all items, in the order of their names. If the JSON of some items does not fit T, it returns the others, and the errors of
// those items, which are of the kind errkind.Invalid. Once the cache has stopped, it returns only Err.
func (c *Cache[T]) Items() ([]Item[T], error) {
	if err := c.Err(); err != nil {
		return nil, err
	}
	return c.decodeAll(c.all())
}

// Find returns the items for which an index has returned a key, in the order of their names. It fails as Items does, since any item that
// does not fit T might have the key.
func (c *Cache[T]) Find(key string) ([]Item[T], error) {
	if err := c.Err(); err != nil {
		return nil, err
	}
	return c.decodeAll(c.withKey(key))
}

// OwnedBy returns the items whose owner is KIND/NAME, such as "tenant/acme", in the order of their names. It includes those that are being
// deleted, and needs no index. It fails as Items does, but only for the items of this owner.
func (c *Cache[T]) OwnedBy(owner string) ([]Item[T], error) {
	if err := c.Err(); err != nil {
		return nil, err
	}
	kind, name, _ := strings.Cut(owner, "/")
	if kind == "" || name == "" {
		return nil, errkind.Field("owner", "is %q, must be KIND/NAME", owner)
	}

	c.mu.RLock()
	owned := c.named(slices.Collect(maps.Keys(c.byOwner[strings.ToLower(owner)])))
	c.mu.RUnlock()
	return c.decodeAll(owned)
}

func (c *Cache[T]) all() []cached {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.named(slices.Collect(maps.Keys(c.items)))
}

// withKey returns the entries that have an index key, and those whose keys are unknown.
func (c *Cache[T]) withKey(key string) []cached {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.named(slices.AppendSeq(slices.Collect(maps.Keys(c.byKey[key])), maps.Keys(c.misfits)))
}

// named returns entries in the order of their names. The caller holds the lock.
func (c *Cache[T]) named(names []string) []cached {
	slices.Sort(names)
	all := make([]cached, len(names))
	for i, name := range names {
		all[i] = c.items[name]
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
