// Package expiry removes resources whose time to live has passed, and serves the calls that renew them.
//
//	e := expiry.New(store)
//	holdfast.RegisterExpiryServer(grpcServer, e)
//	leader.Run(ctx, store, logger, e)
//
// The leader keeps the deadlines in memory, on its monotonic clock, so no wall clock matters. It trusts them only for the term in which it
// has set them: in between, another leader may have confirmed renewals. From time to time it replicates how much time a resource has left,
// and the next leader continues from there. A renewal clears that record before it is acknowledged.
//
// Renewals and removals both run as transactions, under the store's write lock. So a renewal either comes before the removal and prevents
// it, or finds that the resource is gone. A renewal changes nothing, and the store returns from such a transaction only after a quorum has
// confirmed that this manager still leads.
//
// A resource can belong to a session, which is another resource. The leader removes it once the session is gone, so one renewal keeps any
// number of resources alive.
package expiry

import (
	"context"
	"sync"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Message is the reason that the history shows for the removal of an expired resource.
const Message = "the time to live has expired"

// Other writes wait for a transaction that removes resources, so it removes only a few. If the removals fall behind by more than
// maxLateness, they use full transactions, which get more done.
const (
	fewRemovals = 32
	maxLateness = time.Second
)

// Store is the part of the store that a Server uses.
type Store interface {
	Root() store.ReadTx
	Applied() state.Applied
	Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error)
}

// Server implements holdfast.ExpiryServer and leader.Task.
type Server struct {
	holdfast.UnimplementedExpiryServer
	store    Store
	passed   uint64   // term of the last full pass; only Run uses it
	sessions sessions // only Run uses it

	mu        sync.Mutex // taken after the store's write lock
	deadlines deadlines
}

// New returns a server for the resources in a store.
func New(s Store) *Server { return &Server{store: s, sessions: newSessions()} }

// Renew implements holdfast.ExpiryServer.
func (s *Server) Renew(ctx context.Context, request *holdfast.RenewRequest) (*holdfast.RenewResponse, error) {
	who := rights.Of(ctx)
	if err := checkFences(who, request.Preconditions); err != nil {
		return nil, err
	}
	var r *api.Resource
	_, err := s.store.Update(ctx, func(tx *store.Tx) error {
		if err := testFences(tx, who, request); err != nil {
			return err
		}
		o, err := query.ByID(tx, store.Resources.AnyTable, request.ID)
		if who.Hides(o) {
			err = errcode.NotFound.New().On(store.Resources.Noun(), request.ID)
		}
		if err != nil {
			return err
		}
		if err := who.CheckWrite(o); err != nil { // the store does not check a renewal, since it changes no object
			return err
		}
		r, _ = o.(*api.Resource)
		if r.TTL == nil {
			return errkind.New(errkind.Refused, "has no time to live").On(store.Resources.Noun(), kinds.QualifiedName(r.Kind, r.Annotations.Name))
		}
		if store.Resources.HasEnded(tx, r.ID) && !namesVersion(request) {
			return errkind.New(errkind.Refused, "has ended, because the cluster was restored").On(r.Kind, r.Annotations.Name)
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.deadlines.enter(tx.Term(), tx)
		s.deadlines.restart(r)
		tx.ClearTimeLeft(r.ID)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return &holdfast.RenewResponse{TTL: r.TTL, Version: r.Meta.Version.Index}, nil
}

// Name implements leader.Task.
func (*Server) Name() string { return "remove expired resources" }

// Kinds implements leader.Task.
func (*Server) Kinds() []holdfast.Kind { return []holdfast.Kind{holdfast.Kind_KIND_RESOURCE} }

// Signal implements leader.Task.
func (*Server) Signal() <-chan struct{} { return nil }

// Run implements leader.Task.
func (s *Server) Run(ctx context.Context, c leader.Changes) (time.Duration, error) {
	ctx = state.WithRequest(ctx, state.Request{Caller: leader.Caller, Message: Message})
	for ; ; c = (leader.Changes{}) {
		if err := s.follow(c); err != nil {
			return 0, err
		}
		if err := s.sessions.clear(ctx, s.store); err != nil {
			return 0, err // the next run is a full pass
		}
		s.mu.Lock()
		wait, waiting := s.deadlines.next()
		s.mu.Unlock()
		// A task can begin before the first entry of its term is applied. Only a transaction shows the term for sure, and without one the
		// countdowns would start again when the first of them is due.
		if !waiting || wait > 0 && !c.All {
			return wait, nil
		}
		if _, err := s.store.Update(ctx, s.handleDue); err != nil {
			return 0, err // the next run is a full pass
		}
	}
}

// follow starts the countdown of the resources that are new or have another spec.
func (s *Server) follow(c leader.Changes) error {
	var changed []*api.Resource
	term := s.store.Applied().Term
	root := s.store.Root() // after the term, so that it has the records of all earlier leaders
	// A task continues if leadership is lost and won back quickly. What it has read from uncommitted transactions may then be wrong.
	if c.All || term != s.passed {
		s.passed, s.sessions = term, newSessions()
		var err error
		if changed, err = store.Resources.FindAll(root, store.ByField(kinds.FieldExpires, "true")); err != nil {
			return err
		}
	}
	for _, change := range c.Objects {
		if r, _ := change.New.(*api.Resource); kinds.Expires(r) {
			changed = append(changed, r)
		}
	}
	s.sessions.follow(changed, c)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.deadlines.enter(term, root)
	for _, r := range changed {
		if r.TTL != nil {
			s.deadlines.see(r, root)
		}
	}
	for _, change := range c.Objects {
		if old, _ := change.Old.(*api.Resource); old.GetTTL() != nil && change.New == nil {
			s.deadlines.forget(old)
		}
	}
	return nil
}

// handleDue removes expired resources, and records the time that others have left. It stops at the limits of a transaction, for which the
// resources count with their whole size: watchers get them as the previous objects.
//
// If the transaction is not committed, the deadlines of the expired resources are lost, and the next full pass starts them again.
func (s *Server) handleDue(tx *store.Tx) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.deadlines.enter(tx.Term(), tx)
	most := fewRemovals
	if wait, _ := s.deadlines.next(); wait < -maxLateness {
		most = store.MaxOperations
	}
	var batch leader.Batch
	for removed := 0; batch.Room() > 0 && removed < most; {
		d, ok := s.deadlines.takeDue()
		if !ok {
			break
		}
		r, left := store.Resources.Get(tx, d.id), time.Until(d.at)
		batch.Add(r.Size())
		switch {
		case r.GetTTL() == nil: // it was removed, or no longer expires
		case r.Meta.SpecVersion.Index != d.spec || kinds.TTL(r) != d.ttl:
			s.deadlines.restart(r)
		case left > 0:
			tx.SetTimeLeft(r, left)
			s.deadlines.schedule(d)
		default:
			removed++
			if _, err := store.Resources.Delete(tx, d.id); err != nil {
				return err
			}
		}
	}
	return nil
}
