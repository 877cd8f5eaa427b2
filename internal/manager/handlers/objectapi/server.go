// Package objectapi serves the Objects service of holdfast.v1. It reads and changes objects of every kind in one
// uniform way, and shows their history. Controllers are written against it.
//
//	holdfast.RegisterObjectsServer(grpcServer, objectapi.New(store, reader, files))
//
// The server keeps no state but a cache, and its methods may be called concurrently. Package rules validates each write inside
// its transaction. No reply holds the data of a secret or a private key of the cluster.
package objectapi

import (
	"cmp"
	"context"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/errcode"
	"holdfast/internal/wire/descriptors"
	"holdfast/internal/wire/fielddiff"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Store is the store that the server writes to, and reads past states from.
type Store interface {
	query.Past
	// Update runs fn in a transaction and returns when its outcome is known. fn may run several times, and does not run if the
	// same request was committed before.
	Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error)
}

// Server implements holdfast.ObjectsServer.
type Server struct {
	holdfast.UnimplementedObjectsServer
	store     Store
	reader    query.Reader
	differ    fielddiff.Differ
	orders    query.Orders
	pageBytes int // maximum size of the objects in a page
}

var _ holdfast.ObjectsServer = (*Server)(nil)

// New returns a server that writes to s and reads from r. files describes the types of the objects.
func New(s Store, r query.Reader, files *descriptors.Files) *Server {
	return &Server{store: s, reader: r, differ: fielddiff.New(files), pageBytes: maxPageBytes}
}

// Get returns one object, by ID or by name.
func (s *Server) Get(ctx context.Context, r *holdfast.GetRequest) (*holdfast.GetResponse, error) {
	who := rights.Of(ctx)
	k, err := named(who, r)
	if err != nil {
		return nil, err
	}
	tx, err := s.reader.Read(ctx)
	if err != nil {
		return nil, err
	}
	o, err := get(tx, who, k, r)
	if err != nil {
		return nil, err
	}
	return &holdfast.GetResponse{Object: query.Public(o), Revision: tx.Revision()}, nil
}

// reference is a request that names one object.
type reference interface {
	GetKind() holdfast.Kind
	GetID() string
	GetName() string
	GetResourceKind() string
}

func nameIn(who *rights.Rights, r reference) query.Name {
	return query.Name{ResourceKind: r.GetResourceKind(), Name: r.GetName(), From: who}
}

// subject returns the ID or the name in a request, for messages.
func subject(r reference) string { return cmp.Or(r.GetID(), nameIn(nil, r).String()) }

// get returns the object that a request names.
func get(tx store.ReadTx, who *rights.Rights, k *store.AnyTable, r reference) (state.Object, error) {
	if r.GetID() == "" {
		return nameIn(who, r).Get(tx, k)
	}
	if o := k.Get(tx, r.GetID()); o != nil && who.Sees(o) {
		return o, nil
	}
	return nil, errcode.NotFound.New().On(k.Noun(), r.GetID())
}

// named checks that a request names an object either by ID or by name, and returns the table of its kind.
func named(who *rights.Rights, r reference) (*store.AnyTable, error) {
	id, name := r.GetID(), r.GetName()
	k, err := query.Table("kind", r.GetKind())
	switch {
	case err != nil:
		return nil, err
	case id == "" && name == "":
		return nil, errkind.Field("id", "is empty, and so is name").On(k.Noun(), "").
			WithHint("set an ID or a name")
	case id != "" && name != "":
		return nil, errkind.Field("name", "is set, and id is too").On(k.Noun(), "").
			WithHint("set an ID or a name, not both")
	}
	return k, cmp.Or(nameIn(who, r).Check(k), who.CheckName(k, nameIn(who, r)))
}

// logOf returns the change log that belongs to a view.
func logOf(tx store.ReadTx) (store.Log, error) {
	log, ok := store.LogOf(tx)
	if !ok {
		return store.Log{}, errkind.New(errkind.Internal, "the view of revision %d has no log", tx.Revision())
	}
	return log, nil
}
