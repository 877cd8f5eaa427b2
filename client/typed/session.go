package typed

import (
	"context"
	"errors"
	"os"
	"slices"
	"sync"
	"time"

	"holdfast/api"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/model/id"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/scope"
)

// closeTimeout limits how long a session tries to remove its items. If it cannot, they expire.
const closeTimeout = 3 * time.Second

// process tells operators which process has a session or a leadership.
type process struct {
	Host string `json:"host"`
	PID  int    `json:"pid"`
}

func thisProcess() process {
	host, _ := os.Hostname() // it is only for operators
	return process{host, os.Getpid()}
}

// Session proves that a process is alive, like a lease in etcd. An item with a time to live stands for it, and the session renews that item
// in the background. Any number of other items, in any tables, can belong to the session: set their field Session to its ID. The cluster
// removes them when the session ends.
//
// The renewals stop when the session is closed, when the context that it was started with ends, or when it is lost. It is lost if its item
// was removed, if no renewal was confirmed for its time to live, or if the cluster was restored. A lost session never comes back, so start
// a new one. Always call Close.
type Session struct {
	ctx      context.Context //nolint:containedctx // it is what a session offers
	end      context.CancelCauseFunc
	fence    fence
	revision uint64

	closing sync.Mutex
	release func() error // removes the items; nil once that has succeeded
}

// NewSession starts a session whose item is in the table "session". It keeps trying until ctx ends. ttl must be at least one second.
func NewSession(ctx context.Context, c *client.Client, ttl time.Duration) (*Session, error) {
	if err := checkSession(ctx, ttl); err != nil {
		return nil, err
	}
	sessions, err := openPatiently[process](ctx, c, scope.SessionKind)
	if err != nil {
		return nil, err
	}
	name := id.New()
	if user := c.User(); user != "" { // a scoped certificate reaches only the sessions of its own user
		name = scope.SessionPrefix(user) + name
	}
	return sessions.Hold(ctx, Item[process]{Name: name, TTL: ttl, Value: thisProcess()})
}

// Hold creates an item, which must have a time to live, and starts a session that this item stands for. So the item can announce a worker,
// or be a lock. Updates of the item do not end the session, but must not shorten its time to live. The session's ID is the ID of the item.
//
// Hold fails with errkind.Exists if the name is taken. While no manager answers, it keeps trying until ctx ends. Only
// errkind.UnknownOutcome leaves it open whether the item exists. It then expires.
func (t *Table[T]) Hold(ctx context.Context, item Item[T]) (*Session, error) {
	if err := checkSession(ctx, item.TTL); err != nil {
		return nil, err
	}
	_, r, err := t.encodeNew(item)
	if err != nil {
		return nil, err
	}
	s, err := startSession(ctx, &lease{c: t.c, item: r, ttl: kinds.TTL(r)})
	if err != nil {
		return nil, err
	}
	t.held.Store(keyFor(r), s.ID())
	context.AfterFunc(s.ctx, func() { t.held.CompareAndDelete(keyFor(r), s.ID()) })
	return s, nil
}

// checkHold fails if a write shortens or clears the time to live of an item that stands for a session of this process. The item would
// expire before the next renewal, or would outlive the process.
func (t *Table[T]) checkHold(ctx context.Context, stored, next *api.Resource) error {
	heldID, _ := t.held.Load(keyFor(stored))
	isHeld := heldID == stored.ID
	isFence := slices.ContainsFunc(fencesIn(ctx), func(f fence) bool { return f.id == stored.ID })
	if ttl := kinds.TTL(stored); (isHeld || isFence) && kinds.TTL(next) < ttl {
		return errkind.Field("ttl", "must be at least %v while a session holds the item", ttl).On(t.kind, stored.Annotations.Name)
	}
	return nil
}

func checkSession(ctx context.Context, ttl time.Duration) error {
	if ttl < time.Second {
		return errkind.Field("ttl", "is %v, must be at least 1s", ttl)
	}
	if transactionIn(ctx) != nil {
		return errkind.New(errkind.Invalid, "a session or an election cannot be part of a transaction")
	}
	return nil
}

// startSession acquires a lease, and starts its session.
func startSession(ctx context.Context, l *lease) (*Session, error) {
	if err := l.acquire(ctx); err != nil {
		return nil, err
	}
	return l.start(ctx), nil
}

// start hands an acquired lease to a goroutine that renews it. Only Close removes the item: when the context ends, the holder may still be
// winding down, and no other process must take over yet.
func (l *lease) start(ctx context.Context) *Session {
	s := &Session{fence: l.fence, revision: l.fence.created}
	if l.isLeadership {
		s.fence.leadership = s
	}
	s.ctx, s.end = context.WithCancelCause(withFences(ctx, s.fence))
	renewing := make(chan struct{})
	go func() {
		defer close(renewing)
		l.keepAlive(s.ctx)
		s.end(s.fence.refusal())
	}()
	s.release = func() error {
		<-renewing
		_, err := l.release(ctx)
		return err
	}
	return s
}

// ID returns the value for the field Session of the items that belong to the session.
func (s *Session) ID() string { return s.fence.id }

// Revision returns the revision that created the session's item. It is higher than that of any earlier holder of the name, so systems
// outside of the cluster can use it as a fencing token.
func (s *Session) Revision() uint64 { return s.revision }

// Context returns a context that ends with the session, and whose writes are fenced. If the session is lost, context.Cause matches ErrLost.
func (s *Session) Context() context.Context { return s.ctx }

// Fence returns a context whose writes and renewals the cluster refuses, with errkind.Refused and ErrLost, once the session's item is gone.
// Inside Atomically, one write with this context fences the whole transaction.
func (s *Session) Fence(ctx context.Context) context.Context { return withFences(ctx, s.fence) }

// Close ends the session, and waits up to three seconds until its items are removed. If it fails, they may still exist: call it again, or
// let them expire. It works even if the session's context has ended, but needs the client to be open.
func (s *Session) Close() error {
	s.end(nil)
	s.closing.Lock()
	defer s.closing.Unlock()
	if s.release == nil {
		return nil
	}
	err := s.release()
	if err == nil {
		s.release = nil
	}
	return err
}

// isLost reports whether the session is lost, as a renewal or an error of a fenced write has shown.
func (s *Session) isLost(c *client.Client, err error) bool {
	if errkind.Is(err, errkind.OutOfSequence) { // the error of a direct call with Fences does not say which precondition was a fence
		err = fences{s.fence}.confirm(latest(s.ctx), c)
	}
	return errors.Is(context.Cause(s.ctx), s.fence) || errors.Is(err, s.fence)
}
