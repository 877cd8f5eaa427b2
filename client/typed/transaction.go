package typed

import (
	"cmp"
	"context"
	"errors"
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
type entry struct {
	read, now *api.Resource
	deleted   *api.Resource // the stored resource as the transaction saw it when it deleted it, or nil
	messages  []string      // the reasons that its writes have given
	claims    *claims       // of the table that has created or replaced the item, or nil
}

// transaction is one attempt of Atomically.
type transaction struct {
	requestID string // from client.WithRequestID, or empty

	mu       sync.Mutex
	snapshot // its client never changes, and needs no lock
	items    map[key]entry
	lists    []*holdfast.Unchanged
	listed   map[key]*api.Resource // found by lists, which protect them already
	fences   fences                // of all writes
	nestings []*nesting            // that have not returned yet
	failure  error                 // why the transaction must not commit, though its function may succeed
	results  []*holdfast.Object    // of the commit
	ended    bool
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
	if err := tx.load(ctx, c, k); err != nil {
		return nil, err
	}
	return tx.items[k].now, nil
}

// getMany is get for several keys.
func (tx *transaction) getMany(ctx context.Context, c *client.Client, keys []key) ([]*api.Resource, error) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	if err := tx.load(ctx, c, keys...); err != nil {
		return nil, err
	}

	found := make([]*api.Resource, len(keys))
	for i, k := range keys {
		found[i] = tx.items[k].now
	}
	return found, nil
}

// load gives each key an entry, and reads those that the transaction has not seen yet. The caller holds the lock.
func (tx *transaction) load(ctx context.Context, c *client.Client, keys ...key) error {
	if err := tx.check(c); err != nil {
		return err
	}

	var unseen []key
	for _, k := range keys {
		_, isKnown := tx.items[k]
		switch r := tx.listed[k]; {
		case isKnown:
			tx.noteUse(ctx, k)
		case r != nil:
			tx.items[k] = entry{read: r, now: r}
		default:
			unseen = append(unseen, k)
		}
	}

	if tx.revision == 0 {
		// Only a linearizable read will do, even before a write. The commit would notice an older state, but the caller's function would not.
		ctx = latest(ctx)
	}
	found, err := tx.read(ctx, unseen...)
	for i, r := range found {
		tx.items[unseen[i]] = entry{read: r, now: r}
	}
	return err
}

// maxRewrites is how often modify starts again. Each time stands for another call's write, so only a function that writes its own
// item gets that far.
const maxRewrites = 10_000

// errOvertaken says that another goroutine has written an item between a read and a write.
var errOvertaken = errors.New("the item has changed in the transaction")

// modify replaces a resource with what fn returns. For both, nil means that it is absent. fn runs without the lock, since it may use the
// transaction. It runs again if the resource has changed meanwhile.
func (tx *transaction) modify(
	ctx context.Context, c *client.Client, k key, by *claims, fn func(*api.Resource) (*api.Resource, error),
) error {
	for range maxRewrites {
		stored, err := tx.get(ctx, c, k)
		if err != nil {
			return err
		}
		if err := refuseNamesake(ctx, c, stored); err != nil {
			return err
		}

		next, err := fn(stored)
		if err != nil {
			return err
		}
		if err := tx.write(guarded(ctx, c, stored, next), k, stored, next, by); !errors.Is(err, errOvertaken) {
			return err
		}
	}
	return errkind.New(errkind.Invalid, "was changed during each of %d attempts to update it", maxRewrites).On(k.kind, k.name).
		WithHint("the function of Update must not write the item that it is given")
}

// write replaces a resource that get has returned, or removes it if r is nil. The options in ctx become options of the commit.
func (tx *transaction) write(ctx context.Context, k key, stored, r *api.Resource, by *claims) error {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	if err := tx.check(tx.c); err != nil {
		return err
	}
	if client.RequestID(ctx) != tx.requestID {
		return errkind.New(errkind.Invalid, "a write in a transaction cannot have a request ID of its own").
			WithHint("use client.WithRequestID for the context of Atomically")
	}
	e := tx.items[k]
	if e.now != stored && !e.now.Equal(stored) {
		return errOvertaken
	}
	tx.noteWrite(ctx, k)
	if r == nil && stored.GetID() != "" {
		e.deleted = stored
	}
	e.now, e.claims = r, cmp.Or(by, e.claims)
	if message := messageIn(ctx); message != "" {
		e.messages = append(slices.Clip(e.messages), message)
	}
	tx.items[k], tx.fences = e, tx.fences.with(fencesIn(ctx))
	return nil
}

// end returns the request that commits the transaction. compacted is true if the transaction must start again instead.
func (tx *transaction) end() (preconditions []*holdfast.Precondition, operations []*holdfast.Operation, compacted bool) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	tx.ended = true
	keys := slices.SortedFunc(maps.Keys(tx.items), key.compare)
	for _, k := range keys {
		e := tx.items[k]
		switch {
		case e.read == nil:
			absent := &holdfast.Precondition_Exists{Exists: false}
			preconditions = append(preconditions, &holdfast.Precondition{Kind: resources, ResourceKind: k.kind, Name: k.name, Test: absent})
		case tx.listed[k] == nil:
			preconditions = append(preconditions, hasVersion(e.read))
		}
	}
	for _, u := range tx.lists {
		unchanged := &holdfast.Precondition_Unchanged{Unchanged: u.Copy()}
		preconditions = append(preconditions, &holdfast.Precondition{Kind: resources, Test: unchanged})
	}
	return preconditions, operationsOf(tx.items, keys), tx.compacted
}

// failed returns the reason why the transaction must not commit, or nil.
func (tx *transaction) failed() error {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	return tx.failure
}

// withOptions returns the context for the commit, with the fences and the distinct messages of the writes.
func (tx *transaction) withOptions(ctx context.Context) context.Context {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	var messages []string
	for _, e := range tx.items {
		if e.isChanged() {
			messages = append(messages, e.messages...)
		}
	}
	slices.Sort(messages)
	if message := strings.Join(slices.Compact(messages), "; "); message != "" && message != messageIn(ctx) {
		ctx = client.WithMessage(ctx, message)
	}
	return withFences(ctx, tx.fences...)
}

// noteClaims tells the tables the IDs of the items that they have stored. results has the objects of the commit.
func (tx *transaction) noteClaims(results []*holdfast.Object) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	tx.results = results

	ids := map[key]string{}
	for _, o := range results { // the creation of a name comes after its removal
		ids[keyFor(o.GetResource())] = o.GetResource().ID
	}
	for k, e := range tx.items {
		if e.claims != nil && e.now != nil {
			e.claims.note(k.name, cmp.Or(ids[k], e.now.ID), e.now.TTL != nil)
		}
	}
}

// committed returns a resource that the transaction has written, with the meta that its commit has given it.
func (tx *transaction) committed(r *api.Resource) *api.Resource {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	for _, o := range tx.results {
		if o.GetResource().ID == r.ID {
			stored := *r
			stored.Meta = o.GetResource().Meta
			return &stored
		}
	}
	return r
}

// isChanged reports whether the transaction must write something for the name.
func (e entry) isChanged() bool {
	if e.read == nil {
		return e.now != nil
	}
	return !e.read.Equal(e.now)
}

// isRemoved reports whether the resource that was read is deleted. Another one may have been created with its name.
func (e entry) isRemoved() bool { return e.read != nil && e.now.GetID() == "" }

// isRecreated reports whether the resource that was read is deleted, and another one is created with its name.
func (e entry) isRecreated() bool { return e.isRemoved() && e.now != nil }

// changesOwner reports whether a stored resource stays, and gets another owner or none.
func (e entry) changesOwner() bool {
	return e.read != nil && !e.isRemoved() && !strings.EqualFold(e.read.Owner, e.now.Owner)
}

// removal returns the operations that delete the resource that was read, if any.
func (e entry) removal() []*holdfast.Operation {
	if !e.isRemoved() {
		return nil
	}

	// Finalizers decide whether the resource outlives its deletion, so the changes before that deletion matter.
	hasFinalizers := len(e.read.Finalizers) > 0 || len(e.deleted.Finalizers) > 0
	if hasFinalizers && !e.read.Equal(e.deleted) {
		return []*holdfast.Operation{update(e.deleted), remove(e.read)}
	}
	return []*holdfast.Operation{remove(e.read)}
}

// write returns the operation that creates or updates the present resource, if any.
func (e entry) write() []*holdfast.Operation {
	switch {
	case e.now == nil || !e.isChanged():
		return nil
	case e.now.ID == "":
		return []*holdfast.Operation{create(e.now)}
	}
	return []*holdfast.Operation{update(e.now)}
}

// explain adds a hint if a commit has failed because a deletion has not freed its name. The preconditions cover all other names.
func (tx *transaction) explain(err error) error {
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok || e.Kind != errkind.Exists {
		return err
	}

	tx.mu.Lock()
	defer tx.mu.Unlock()
	if !slices.ContainsFunc(slices.Collect(maps.Values(tx.items)), entry.isRecreated) {
		return err
	}
	return e.WithHint("an item with finalizers or children keeps its name after Delete, so nothing was written; replace it with Put, " +
		"which keeps its children")
}
