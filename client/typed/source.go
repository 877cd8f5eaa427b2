package typed

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/host/sleep"
	"holdfast/internal/model/kinds"
)

// Source is a further reason to reconcile items. Cache.Owners, Cache.Triggers and Names return one.
type Source struct {
	// start sends names to a sink until ctx ends.
	start func(ctx context.Context, to sink)
	// catchUp waits until the source's cache shows the writes of its client. It is nil for a source without a cache.
	catchUp func(context.Context) error
}

// sink is how a source talks to a loop. None of its functions blocks.
type sink struct {
	add       func(name string, why trigger)
	fail      func(error)                  // the source cannot continue
	recovered func(name string, err error) // the source has panicked on one of its own items, and continues
}

// Names returns a source for events outside of the cluster. Each name that is received is reconciled. The channel may be closed.
func Names(names <-chan string) Source {
	return Source{start: func(ctx context.Context, to sink) {
		for {
			select {
			case name, isOpen := <-names:
				if !isOpen {
					return
				}
				to.add(name, sourceTrigger)
			case <-ctx.Done():
				return
			}
		}
	}}
}

// Owners returns a source for the controller of the table with the name kind. When an item of this cache is created, changed or removed,
// and its owner is in that table, the owner is reconciled. Changes of the status count too. If the owner changes, both are reconciled.
func (c *Cache[T]) Owners(kind string) Source {
	return c.related(func(r *api.Resource) []string {
		ownerKind, name, _ := strings.Cut(r.Owner, "/")
		if name == "" || !strings.EqualFold(ownerKind, kind) {
			return nil
		}
		return []string{name}
	})
}

// Triggers returns a source for the controller or the Reconcile of another cache. When an item of this cache changes, the names that fn
// returns for it, before and after the change, are reconciled there. fn may read any cache.
//
// An item whose JSON does not fit T names nothing. Neither does one for which fn panics, and that panic is logged.
func (c *Cache[T]) Triggers(fn func(Item[T]) []string) Source {
	return c.related(func(r *api.Resource) []string {
		item, err := c.table.decode(r)
		if err != nil {
			return nil
		}
		return fn(item)
	})
}

// related returns a source that sends the names of a resource before and after each change.
func (c *Cache[T]) related(namesOf func(*api.Resource) []string) Source {
	return c.source(func(one change, to sink) {
		var names []string
		for _, r := range []*api.Resource{one.before, one.after} {
			if r == nil {
				continue
			}
			err := contain(func() error {
				names = append(names, namesOf(r)...)
				return nil
			})
			if err != nil {
				to.recovered(kinds.QualifiedName(c.table.kind, r.Annotations.Name), err)
			}
		}

		for _, name := range slices.Compact(names) {
			to.add(name, one.trigger(sourceTrigger))
		}
	})
}

// ownSource returns the source that names the changed items of the cache itself.
func (c *Cache[T]) ownSource(ignoreStatus bool) Source {
	return c.source(func(one change, to sink) {
		if !ignoreStatus || !one.isOfStatus() {
			to.add(cmp.Or(one.after, one.before).Annotations.Name, one.trigger(specTrigger))
		}
	})
}

// resync returns the source that names all items of the cache at an interval.
func (c *Cache[T]) resync(interval time.Duration) Source {
	return Source{start: func(ctx context.Context, to sink) {
		for sleep.For(ctx, interval) {
			for _, name := range c.names() {
				to.add(name, initialTrigger)
			}
		}
	}}
}

func (c *Cache[T]) names() (all []string) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, one := range c.items {
		all = append(all, one.resource.Annotations.Name)
	}
	return all
}

// trigger returns why, unless the change only reports an item that existed at the start.
func (c change) trigger(why trigger) trigger {
	if c.isInitial {
		return initialTrigger
	}
	return why
}

// source returns a source that calls handle for each item of the cache, and then for each change.
func (c *Cache[T]) source(handle func(change, sink)) Source {
	return Source{catchUp: c.Sync, start: func(ctx context.Context, to sink) {
		changes := newQueue[change]() // handle must not run under the cache's lock
		defer c.listen(changes.add)()

		for {
			for one, ok := changes.take(); ok; one, ok = changes.take() {
				handle(one, to)
			}
			select {
			case <-changes.filled:
			case <-c.stopped:
				to.fail(c.Err())
				return
			case <-ctx.Done():
				return
			}
		}
	}}
}

func checkSources(sources []Source) error {
	for i, s := range sources {
		if s.start == nil {
			return errkind.Field(fmt.Sprintf("sources[%d]", i), "is empty").WithHint("use Cache.Owners, Cache.Triggers or Names")
		}
	}
	return nil
}

func catchUp(ctx context.Context, sources []Source) error {
	for _, s := range sources {
		if s.catchUp == nil {
			continue
		}
		if err := s.catchUp(ctx); err != nil {
			return err
		}
	}
	return nil
}
