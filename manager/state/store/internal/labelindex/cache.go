package labelindex

import (
	"iter"
	"maps"
	"sync"

	"holdfast/manager/state/store/internal/changelog"
	"holdfast/manager/state/store/internal/keyset"
	"holdfast/manager/state/store/internal/lazymap"
	"holdfast/manager/state/store/internal/records"
)

// Cache has the indexes that a member has built. All roots that follow from each other share one. The zero value is empty.
type Cache struct {
	mu    sync.Mutex
	log   changelog.Log               // of the newest root, which may not be published yet
	slots map[string]map[string]*slot // by kind and key
	holds map[Label]int
}

// slot is an index that is being built, or shows the end of the cache's log.
type slot struct {
	built chan struct{} // closed when the building has ended
	table *records.Table
	keys  keyset.Set
}

func (s *slot) isReady() bool { return s != nil && s.table != nil }

// Ready returns an index, or nil if it is not built.
func (c *Cache) Ready(l Label) *Index {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.slots[l.Kind][l.Key]
	if !s.isReady() {
		return nil
	}
	return &Index{label: l, table: s.table, keys: s.keys, log: c.log}
}

// Build is Ready, but builds the index if necessary, or waits for a caller that does. all has the resources of the kind at the end of a
// log. The result is nil if that revision was compacted meanwhile.
func (c *Cache) Build(l Label, t *records.Table, log changelog.Log, all iter.Seq[records.Record]) *Index {
	s, isNew := c.claim(l, log)
	if isNew {
		// The first step takes the bulk of the writes that have come meanwhile, without holding up Apply.
		c.install(l, s, build(l, t, log, all).upTo(c.newest()))
	}
	<-s.built
	return c.Ready(l)
}

func (c *Cache) claim(l Label, log changelog.Log) (s *slot, isNew bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.slots[l.Kind][l.Key]; s != nil {
		return s, false
	}

	if log.Last() > c.log.Last() { // nothing was applied since the state was loaded
		c.log = log
	}
	s = &slot{built: make(chan struct{})}
	c.slots = lazymap.With(c.slots, l.Kind, lazymap.With(c.slots[l.Kind], l.Key, s))
	return s, true
}

func (c *Cache) newest() changelog.Log {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.log
}

func (c *Cache) install(l Label, s *slot, x *Index) {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer close(s.built)

	x = x.upTo(c.log)
	if x == nil {
		delete(c.slots[l.Kind], l.Key)
		return
	}
	s.table, s.keys = x.table, x.keys
}

// Follow moves all indexes to the end of a log. entries are those since the last call. The log may have dropped them already.
func (c *Cache) Follow(log changelog.Log, entries []*changelog.Entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.log = log
	if len(c.slots) == 0 {
		return
	}

	var edits map[*slot][]keyset.Edit
	for _, e := range entries {
		for i := range e.Changes {
			change := &e.Changes[i]
			data := change.New.Data
			if data == nil {
				data = change.Old.Data
			}
			kind := change.Table.ResourceKind(data)
			for key, s := range c.slots[kind] {
				edits = lazymap.With(edits, s, Label{kind, key}.follow(edits[s], change))
			}
		}
	}
	for s, own := range edits {
		if s.isReady() {
			s.keys = s.keys.With(own)
		}
	}
}

// Hold keeps an index that is about to be declared from Sweep, until release is called.
func (c *Cache) Hold(l Label) (release func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holds = lazymap.With(c.holds, l, c.holds[l]+1)
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.holds[l]--
		if c.holds[l] == 0 {
			delete(c.holds, l)
		}
	}
}

// Sweep drops the indexes that are not declared.
func (c *Cache) Sweep(isDeclared func(Label) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for kind, slots := range c.slots {
		maps.DeleteFunc(slots, func(key string, s *slot) bool {
			return s.isReady() && c.holds[Label{kind, key}] == 0 && !isDeclared(Label{kind, key})
		})
		if len(slots) == 0 {
			delete(c.slots, kind)
		}
	}
}
