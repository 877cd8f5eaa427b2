package typed

import (
	"context"
	"errors"
	"reflect"
	"sync"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/schemaversion"
)

const resources = holdfast.Kind_KIND_RESOURCE

// Table holds the items of one type. Names of items ignore case.
type Table[T any] struct {
	c      *client.Client
	claims *claims
	held   *sync.Map         // has the ID of each item that stands for a session of Hold, by its key
	only   holdfast.Selector // the names of a View; empty for a whole table
	codec[T]

	schemaVersion uint64 // of the schema that the program has given to OpenWithSchema
}

// Open returns the table with a name, such as "widget". It creates the extension with that name if there is none. T must be a type that
// encoding/json can encode and decode. After a restore of a backup that is older than the extension, call Open again.
func Open[T any](ctx context.Context, c *client.Client, kind string) (*Table[T], error) {
	codec, err := newCodec[T](kind)
	if err != nil {
		return nil, err
	}
	if kind == "" {
		return nil, errkind.Field("kind", "is empty")
	}
	ctx = latest(ctx)
	_, err = c.Objects().Get(ctx, &holdfast.GetRequest{Kind: holdfast.Kind_KIND_EXTENSION, Name: kind})
	if errkind.Is(err, errkind.NotFound) { // not before, so that callers who may only read can open a table
		_, err = c.Control().CreateExtension(ctx, &api.CreateExtensionRequest{Annotations: &api.Annotations{Name: kind}})
	}
	if err != nil && !errkind.Is(err, errkind.Exists) { // another process may have been faster
		return nil, err
	}
	return &Table[T]{c: c, claims: &claims{}, held: &sync.Map{}, codec: codec}, nil
}

// OpenWithSchema is Open, and gives the table a JSON Schema (draft 2020-12). From then on, the managers refuse values that do not match it,
// whoever writes them. It replaces another schema, which only an admin may do. It fails with errkind.Refused if stored items do not match.
//
// Give the schema a version, as in {"x-holdfast-version": 2}, and raise it with each change. If the stored schema has a higher version,
// OpenWithSchema opens the table and writes nothing, so an older program cannot take a schema back. It fails with errkind.Refused if the
// stored schema has the same positive version, but other content.
//
// Once the stored schema is newer, the table cannot decode a value that lacks a property which the given schema requires. That property may
// have been renamed, and would be read as zero.
func OpenWithSchema[T any](ctx context.Context, c *client.Client, kind, schema string) (*Table[T], error) {
	codec, err := newCodec[T](kind)
	if err != nil {
		return nil, err
	}
	if kind == "" {
		return nil, errkind.Field("kind", "is empty")
	}

	own := &api.Schema{JSON: schema}
	if _, err := c.SetSchema(latest(ctx), kind, own); err != nil && !errors.Is(err, schemaversion.ErrOlder) {
		return nil, err
	}
	codec.own = newOwnSchema(c, kind, own)
	return &Table[T]{c: c, claims: &claims{}, held: &sync.Map{}, codec: codec, schemaVersion: schemaversion.Of(own)}, nil
}

// Create adds an item. It fails with errkind.Exists if the name is taken, even by an item that is being deleted.
//
// An item with an ID was read, so the new one is a copy. It takes no status, and fails with errkind.Invalid if it names a session.
func (t *Table[T]) Create(ctx context.Context, item Item[T]) error {
	_, err := t.Insert(ctx, item)
	return err
}

// Insert is Create, and returns the item with the fields that the cluster has set, such as its ID and its revision. In a transaction,
// those fields are empty.
func (t *Table[T]) Insert(ctx context.Context, item Item[T]) (Item[T], error) {
	item, r, err := t.encodeNew(item)
	if err != nil {
		return Item[T]{}, err
	}
	if transactionIn(ctx) != nil {
		err := t.write(ctx, item.Name, t.claims, func(stored *api.Resource) (*api.Resource, error) {
			if stored != nil {
				return nil, errkind.New(errkind.Exists, "already exists").On(t.kind, item.Name)
			}
			return r, nil
		})
		if err != nil {
			return Item[T]{}, err
		}
		return withMeta(item, r), nil
	}
	created, err := commit(guarded(ctx, t.c, r), t.c, nil, create(r))
	if err != nil {
		return Item[T]{}, err
	}
	item = withMeta(item, created[0].GetResource())
	t.claims.note(keyFor(r).name, item.ID, r.TTL != nil)
	return item, nil
}

// Get returns an item. It fails with errkind.NotFound if there is none, and with errkind.Invalid if its JSON does not fit T.
func (t *Table[T]) Get(ctx context.Context, name string) (Item[T], error) {
	if transactionIn(ctx) != nil {
		if err := refuseReadAt(ctx); err != nil {
			return Item[T]{}, err
		}
	}
	r, err := t.get(ctx, name)
	if err != nil {
		return Item[T]{}, err
	}
	return t.decode(r)
}

func (t *Table[T]) get(ctx context.Context, name string) (r *api.Resource, err error) {
	if name == "" {
		return nil, errkind.Field("name", "is empty").On(t.kind, "")
	}
	if tx := transactionIn(ctx); tx != nil {
		r, err = tx.get(ctx, t.c, keyOf(t.kind, name))
	} else {
		r, _, err = lookUp(ctx, t.c, keyOf(t.kind, name))
	}
	if err == nil && r == nil {
		err = t.notFound(name)
	}
	return r, err
}

func (t *Table[T]) notFound(name string) error {
	return errkind.New(errkind.NotFound, "not found").On(t.kind, name)
}

// Update reads an item, lets fn change it, and writes it back. If the item has changed meanwhile, it does all of that again, until ctx
// ends. If fn fails or changes nothing, nothing is written. Update fails with errkind.NotFound if there is no such item.
//
// fn sees every write that was acknowledged before the call. It may run several times, so what it tells its caller must come from its last
// run.
//
// Only what fn has changed is written, in the value and in the status. So fields that T lacks stay, and other numbers keep every digit.
// The elements of an array are recognized by their content. Where that is ambiguous, and such fields are at stake, Update fails with
// errkind.Refused.
func (t *Table[T]) Update(ctx context.Context, name string, fn func(*Item[T]) error) error {
	return t.modify(ctx, name, func(stored *api.Resource) (*api.Resource, error) { return t.change(stored, fn) })
}

// UpdateItem is Update for an item that Insert or a read has returned, even if it has changed since. It never changes a later item with the
// same name, and fails with errkind.NotFound instead. It returns the stored item. In a transaction, that keeps its revision and generation.
func (t *Table[T]) UpdateItem(ctx context.Context, item Item[T], fn func(*Item[T]) error) (Item[T], error) {
	return t.storeItem(ctx, item, func(stored *api.Resource) (*api.Resource, error) { return t.change(stored, fn) })
}

// SetStatus is like UpdateItem, but only stores the status that is in the value of item. A zero status clears the stored one, apart from
// the fields that T lacks. A stored status that does not fit T is replaced.
func (t *Table[T]) SetStatus(ctx context.Context, item Item[T]) (Item[T], error) {
	if t.status == nil {
		return Item[T]{}, errkind.New(errkind.Invalid, "the type %v has no status", reflect.TypeFor[T]()).
			WithHint(`give one of its fields the tags json:"-" holdfast:"status"`)
	}
	return t.storeItem(ctx, item, func(stored *api.Resource) (_ *api.Resource, err error) {
		next := *stored
		next.Status, err = t.mergeStatus(stored.Status, &item.Value)
		return &next, errkind.Naming(err, t.kind, item.Name)
	})
}

// storeItem is modifyItem for a function that keeps the resource. It returns the result.
func (t *Table[T]) storeItem(ctx context.Context, item Item[T], fn func(*api.Resource) (*api.Resource, error)) (Item[T], error) {
	var tx *transaction
	var next *api.Resource
	var result Item[T]
	err := Atomically(ctx, t.c, func(ctx context.Context) error {
		tx = transactionIn(ctx)
		return t.modifyItem(ctx, item, func(stored *api.Resource) (_ *api.Resource, err error) {
			if next, err = fn(stored); err == nil {
				result, err = t.decode(next) // before the commit, so that an error means that nothing was written
			}
			return next, err
		})
	})
	if err != nil {
		return Item[T]{}, err
	}
	return withMeta(result, tx.committed(next)), nil
}

// Delete removes an item. It fails with errkind.NotFound if there is none.
//
// An item with finalizers or children stays, and gets a DeletedAt. The cluster then deletes its children, and removes the item once its
// finalizers are released. Deleting such an item again succeeds, and changes nothing.
func (t *Table[T]) Delete(ctx context.Context, name string) error {
	return t.modify(ctx, name, func(*api.Resource) (*api.Resource, error) { return nil, nil })
}

// DeleteItem is Delete for an item that Insert or a read has returned, even if it has changed since. It never removes a later item with the
// same name, and fails with errkind.NotFound instead.
func (t *Table[T]) DeleteItem(ctx context.Context, item Item[T]) error {
	return t.modifyItem(ctx, item, func(*api.Resource) (*api.Resource, error) { return nil, nil })
}

// modifyItem is modify for an item that was read. It fails with errkind.NotFound if another one has taken its name.
func (t *Table[T]) modifyItem(ctx context.Context, item Item[T], fn func(*api.Resource) (*api.Resource, error)) error {
	return t.modify(ctx, item.Name, func(stored *api.Resource) (*api.Resource, error) {
		if item.ID == "" && stored.ID != "" { // NotFound would pass for "already gone"
			return nil, errkind.Field("id", "is empty, so the item was not read from the cluster").On(t.kind, item.Name).
				WithHint("pass the result of Get, or call Update or Delete with the name")
		}
		if stored.ID != item.ID {
			return nil, t.notFound(item.Name)
		}
		return fn(stored)
	})
}

// modify replaces a resource with what fn returns, or removes it if that is nil.
func (t *Table[T]) modify(ctx context.Context, name string, fn func(*api.Resource) (*api.Resource, error)) error {
	return t.write(ctx, name, nil, func(stored *api.Resource) (*api.Resource, error) {
		if stored == nil {
			return nil, t.notFound(name)
		}
		return fn(stored)
	})
}

// write is like modify, but calls fn with nil if the resource is absent. by gets the ID of the resource, unless it is nil.
func (t *Table[T]) write(ctx context.Context, name string, by *claims, fn func(*api.Resource) (*api.Resource, error)) error {
	if name == "" {
		return errkind.Field("name", "is empty").On(t.kind, "")
	}
	tx := transactionIn(ctx)
	if tx == nil {
		return Atomically(ctx, t.c, func(ctx context.Context) error { return t.write(ctx, name, by, fn) })
	}
	return tx.modify(ctx, t.c, keyOf(t.kind, name), by, func(stored *api.Resource) (*api.Resource, error) {
		next, err := fn(stored)
		if err == nil && stored != nil && next != nil {
			err = t.checkHold(ctx, stored, next)
		}
		return next, err
	})
}

// lookUp returns a resource, or nil if there is none, and the revision that was read.
func lookUp(ctx context.Context, c *client.Client, k key) (*api.Resource, uint64, error) {
	found, revision, err := lookUpSome(ctx, c, []key{k})
	if err != nil {
		return nil, 0, err
	}
	return found[0], revision, nil
}

func getOf(k key) *holdfast.ReadOperation {
	get := &holdfast.GetRequest{Kind: resources, ResourceKind: k.kind, Name: k.name}
	return &holdfast.ReadOperation{Op: &holdfast.ReadOperation_Get{Get: get}}
}

// withoutRequestPath returns an error whose field is a path in an item, since callers have never seen the request.
func withoutRequestPath(err error) error {
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok {
		return err
	}
	short := *e
	short.Field = kinds.ResourceField(e.Field)
	return &short
}
