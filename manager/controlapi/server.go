package controlapi

import (
	"context"
	"fmt"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/rules/downnodes"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire/protofield"
	"holdfast/manager/state/store"
)

// Store is the store that the server writes to, and reads past states from.
type Store interface {
	query.Past
	// Update runs fn in a transaction and returns when its outcome is known. fn may run several times, and does not run if the
	// same request was committed before.
	Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error)
}

// Server serves the Control service.
type Server struct {
	api.UnimplementedControlServer
	store    Store
	reader   query.Reader
	down     downnodes.Finder
	counted  lastCounts
	replicas replicaCounts
	orders   *query.Orders
}

var _ api.ControlServer = (*Server)(nil)

// New returns a server that writes to s and reads from r.
func New(s Store, r query.Reader) *Server {
	return &Server{store: s, reader: r, orders: &query.Orders{}}
}

// get returns the object with an ID, redacted for clients.
func get[T kinds.Typed[T]](ctx context.Context, s *Server, t *store.Table[T], id string) (T, error) {
	var none T
	if id == "" {
		return none, errcode.Empty.At(t.Noun() + "_id")
	}
	tx, err := s.reader.Read(ctx)
	if err != nil {
		return none, err
	}
	o, err := query.ByID(tx, t.AnyTable, id)
	if err != nil {
		return none, err
	}
	return query.Redact(o.(T)), nil //nolint:errcheck // the table's type
}

// write runs a transaction, and returns the object that it wrote, redacted for clients. If the same request was committed
// before, the transaction does not run again; then write returns the object as that first run wrote it.
func write[T kinds.Typed[T]](ctx context.Context, s *Server, t *store.Table[T], fn func(*store.Tx) (T, error)) (T, error) {
	var o, none T
	r, err := s.store.Update(ctx, func(tx *store.Tx) (err error) {
		o, err = fn(tx)
		return err
	})
	if err != nil {
		return none, err
	}
	if r.Replayed {
		was, err := query.Left(s.store, t.AnyTable, r)
		if err != nil {
			return none, err
		}
		o = was.(T) //nolint:errcheck // the table's type
	}
	return query.Redact(o), nil
}

// remove removes an object by a rule.
func remove[T any](ctx context.Context, s *Server, rule func(tx *store.Tx, id string) (T, error), id string) error {
	_, err := s.store.Update(ctx, func(tx *store.Tx) error {
		_, err := rule(tx, id)
		return err
	})
	return err
}

// create creates an object of a kind that has no create function of its own in package rules.
func create[T kinds.Typed[T]](ctx context.Context, s *Server, t *store.Table[T], o T) (T, error) {
	return write(ctx, s, t, func(tx *store.Tx) (T, error) {
		made, err := rules.Create(tx, o)
		typed, _ := made.(T)
		return typed, err
	})
}

// update applies change to an object of such a kind. It fails if the object has changed since version.
func update[T kinds.Typed[T]](
	ctx context.Context, s *Server, t *store.Table[T], id string, version *api.Version, change func(T),
) (T, error) {
	return write(ctx, s, t, func(tx *store.Tx) (T, error) { return updateIn(tx, t, id, version, change) })
}

// updateIn is update within a transaction.
func updateIn[T kinds.Typed[T]](tx *store.Tx, t *store.Table[T], id string, version *api.Version, change func(T)) (o T, err error) {
	old, err := query.ByID(tx, t.AnyTable, id)
	if err != nil {
		return o, err
	}
	if version == nil {
		return o, errcode.Empty.At(t.Noun()+"_version").On(t.Noun(), id)
	}
	o = old.(T).Copy() //nolint:errcheck // the table's type
	change(o)
	meta := o.GetMeta()
	meta.Version = *version
	o.SetMeta(meta)
	made, err := rules.Update(tx, o, true)
	o, _ = made.(T)
	return o, err
}

// maxReplyBytes is the maximum size of the objects in a list. Clients accept messages of 64 MiB; the rest is for the
// other fields of the reply.
const maxReplyBytes = 64<<20 - 1<<10

// filters are the filters that the lists of all kinds have in common.
type filters interface {
	GetNames() []string
	GetIDPrefixes() []string
	GetNamePrefixes() []string
	GetLabels() map[string]string
}

// selector returns the common filters as a selector. An object must match one value of each filter.
func selector(f filters) *holdfast.Selector {
	return &holdfast.Selector{
		Names: f.GetNames(), IDPrefixes: f.GetIDPrefixes(), NamePrefixes: f.GetNamePrefixes(), Labels: f.GetLabels(),
	}
}

// selectByEither returns the filter for secrets, configs and resources. Unlike for other kinds, an object matches if
// either its name or its ID does, because swarmctl looks objects up by sending the same text as both.
func selectByEither(t *store.AnyTable, f filters) (query.Filter, error) {
	found, err := query.Select(t, "filters", &holdfast.Selector{Labels: f.GetLabels()})
	if len(f.GetNames())+len(f.GetIDPrefixes())+len(f.GetNamePrefixes()) > 0 {
		found = found.AndBy(store.Or(
			query.Any(f.GetNames(), store.ByName), query.Any(f.GetIDPrefixes(), store.ByIDPrefix),
			query.Any(f.GetNamePrefixes(), store.ByNamePrefix),
		))
	}
	return found, err
}

// paging is the part of a list request that selects the page.
type paging interface {
	GetLimit() uint32
	GetContinue() string
	Marshal() ([]byte, error)
}

// The numbers of the fields limit and continue, which are the same in all list requests.
const (
	fieldLimit    = 1000
	fieldContinue = 1001
)

// selection is a list request without the fields that select the page.
type selection struct{ request paging }

// Marshal implements query.Selection.
func (s selection) Marshal() (short []byte, err error) {
	data, err := s.request.Marshal()
	if err != nil {
		return nil, err
	}
	for f, err := range protofield.All(data) {
		if err != nil {
			return nil, err
		}
		if f.Number != fieldLimit && f.Number != fieldContinue {
			short = append(short, f.Raw...)
		}
	}
	return short, nil
}

// page is the part of a list reply that is the same for all kinds.
type page[T any] struct {
	objects   []T
	next      string // token for the next page, or "" on the last one
	remaining uint64
}

// list returns one page of the objects that match f, redacted for clients. All pages of a list show the revision of
// the first one. test is an additional condition that may read other objects, or nil.
func list[T kinds.Typed[T]](
	ctx context.Context, s *Server, req paging, f query.Filter, test func(store.ReadTx, T) bool,
) (page[T], error) {
	tx, after, err := query.Open(ctx, s.reader, s.store, req.GetContinue())
	if err != nil {
		return page[T]{}, err
	}
	if test != nil {
		f = f.And(func(o kinds.Object) bool { return test(tx, o.(T)) }) //nolint:errcheck // the table's type
	}
	return listIn[T](s, tx, req, query.List{Filter: f, After: after})
}

// listIn returns the page of a list that a request asks for.
func listIn[T kinds.Typed[T]](s *Server, tx store.ReadTx, req paging, l query.List) (page[T], error) {
	l.Orders, l.Selection = s.orders, selection{req}
	found, remaining, err := l.Page(tx, int(req.GetLimit()))
	if err != nil {
		return page[T]{}, err
	}
	p := page[T]{objects: make([]T, len(found)), remaining: remaining}
	bytes := 0
	for i, o := range found {
		p.objects[i] = query.Redact(o.(T)) //nolint:errcheck // the table's type
		bytes += p.objects[i].Size()
		if bytes > maxReplyBytes {
			return page[T]{}, &errkind.Error{
				Kind: errkind.Limit, Field: "limit", Max: "64 MiB",
				Msg:  fmt.Sprintf("the reply would hold %d %ss and be larger than 64 MiB", len(found), l.Table.Noun()),
				Hint: fmt.Sprintf("set limit to %d or less and read in pages", max(i/2, 1)),
			}
		}
	}
	if remaining > 0 {
		p.next = query.Token{Revision: tx.Revision(), After: found[len(found)-1].GetID()}.Encode()
	}
	return p, nil
}
