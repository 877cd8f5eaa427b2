package typed

import (
	"cmp"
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

// key identifies an item. Both parts are in lower case.
type key struct{ kind, name string }

func keyOf(kind, name string) key { return key{strings.ToLower(kind), strings.ToLower(name)} }

func keyFor(r *api.Resource) key { return keyOf(r.Kind, r.Annotations.Name) }

func (k key) compare(other key) int {
	return cmp.Or(cmp.Compare(k.kind, other.kind), cmp.Compare(k.name, other.name))
}

// entry is what a transaction knows about a name. A nil resource means that the name is absent.
type entry struct{ read, now *api.Resource }

// transaction is one attempt of Atomically.
type transaction struct {
	c *client.Client

	mu        sync.Mutex
	revision  uint64 // that all reads show; 0 before the first one
	items     map[key]entry
	lists     []holdfast.Selector
	listed    map[key]*api.Resource // found by lists, which protect them already
	compacted bool                  // a read has failed because the revision is gone
	ended     bool
}

type transactionKey struct{}

// transactionIn returns the transaction that a context belongs to, or nil.
func transactionIn(ctx context.Context) *transaction {
	tx, _ := ctx.Value(transactionKey{}).(*transaction)
	return tx
}

// check fails if a call through a client cannot belong to the transaction. The caller holds the lock.
func (tx *transaction) check(c *client.Client) error {
	switch {
	case tx.ended:
		return errkind.New(errkind.Invalid, "the context belongs to a transaction that has ended")
	case c != tx.c:
		return errkind.New(errkind.Invalid, "the table and the transaction use different clients")
	}
	return nil
}

// get returns a resource as the transaction sees it, or nil.
func (tx *transaction) get(ctx context.Context, c *client.Client, k key) (*api.Resource, error) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	if err := tx.check(c); err != nil {
		return nil, err
	}
	if e, known := tx.items[k]; known {
		return e.now, nil
	}
	r, err := tx.fetch(ctx, k)
	if err == nil {
		tx.items[k] = entry{r, r}
	}
	return r, err
}

// fetch reads a resource at the transaction's revision.
func (tx *transaction) fetch(ctx context.Context, k key) (r *api.Resource, err error) {
	r = tx.listed[k]
	if r != nil {
		return r, nil
	}
	if tx.revision == 0 {
		r, tx.revision, err = lookUp(latest(ctx), tx.c, k)
		return r, err
	}
	// A read at a revision must ask the leader. Most resources have not changed since, and for those the manager's own state is enough.
	r, revision, err := lookUp(client.ReadAtLeast(ctx, tx.revision), tx.c, k)
	if err != nil || revision == tx.revision || r != nil && r.Meta.Version.Index <= tx.revision {
		return r, err
	}
	r, _, err = lookUp(client.ReadAt(ctx, tx.revision), tx.c, k)
	tx.compacted = tx.compacted || errkind.Is(err, errkind.OutOfRange)
	return r, err
}

// list returns a list as the transaction sees it.
func (tx *transaction) list(ctx context.Context, c *client.Client, request *holdfast.ListRequest) (all []*api.Resource, err error) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	belongs, err := listed(request)
	if err = cmp.Or(tx.check(c), err); err != nil {
		return nil, err
	}
	ctx = latest(ctx)
	if tx.revision != 0 {
		ctx = client.ReadAt(ctx, tx.revision)
	}
	found := map[key]*api.Resource{}
	revision, err := list(ctx, c, request, func(r *api.Resource) bool {
		if _, known := tx.items[keyFor(r)]; !known {
			all = append(all, r)
		}
		found[keyFor(r)] = r
		return true
	})
	if err != nil {
		tx.compacted = tx.compacted || errkind.Is(err, errkind.OutOfRange)
		return nil, err
	}
	maps.Copy(found, tx.listed)
	tx.revision, tx.listed = revision, found
	if !slices.ContainsFunc(tx.lists, func(s holdfast.Selector) bool { return s.Equal(&request.Selector) }) {
		tx.lists = append(tx.lists, request.Selector)
	}
	for _, e := range tx.items {
		if e.now != nil && belongs(e.now) {
			all = append(all, e.now)
		}
	}
	slices.SortFunc(all, func(a, b *api.Resource) int { return keyFor(a).compare(keyFor(b)) })
	return all, nil
}

// write replaces a resource that get has returned, or removes it if r is nil.
func (tx *transaction) write(k key, r *api.Resource) error {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	tx.items[k] = entry{tx.items[k].read, r}
	return tx.check(tx.c)
}

// nest runs fn inside the transaction, and undoes its writes if it fails. What it has read remains protected.
func (tx *transaction) nest(ctx context.Context, fn func(context.Context) error) error {
	tx.mu.Lock()
	before := maps.Clone(tx.items)
	tx.mu.Unlock()
	err := fn(ctx)
	if err == nil {
		return nil
	}
	tx.mu.Lock()
	defer tx.mu.Unlock()
	for k, e := range tx.items {
		was, known := before[k]
		if !known {
			was = entry{e.read, e.read}
		}
		tx.items[k] = was
	}
	return err
}

// end returns the request that commits the transaction. compacted is true if the transaction must start again instead.
func (tx *transaction) end() (preconditions []*holdfast.Precondition, operations []*holdfast.Operation, compacted bool) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	tx.ended = true
	for _, k := range slices.SortedFunc(maps.Keys(tx.items), key.compare) {
		e := tx.items[k]
		operations = append(operations, e.operations()...)
		switch {
		case e.read == nil:
			absent := &holdfast.Precondition_Exists{Exists: false}
			preconditions = append(preconditions, &holdfast.Precondition{Kind: resources, ResourceKind: k.kind, Name: k.name, Test: absent})
		case tx.listed[k] == nil:
			preconditions = append(preconditions, hasVersion(e.read))
		}
	}
	for _, s := range tx.lists {
		unchanged := &holdfast.Precondition_Unchanged{Unchanged: &holdfast.Unchanged{Selector: s, Since: tx.revision}}
		preconditions = append(preconditions, &holdfast.Precondition{Kind: resources, Test: unchanged})
	}
	return preconditions, operations, tx.compacted
}

// operations returns what turns the resource that was read into the present one.
func (e entry) operations() []*holdfast.Operation {
	switch {
	case e.read == nil && e.now == nil, e.read != nil && e.read.Equal(e.now):
		return nil
	case e.read == nil:
		return []*holdfast.Operation{create(e.now)}
	case e.now == nil:
		return []*holdfast.Operation{remove(e.read)}
	case e.now.ID == "": // it was deleted and created again
		return []*holdfast.Operation{remove(e.read), create(e.now)}
	}
	return []*holdfast.Operation{update(e.now)}
}
