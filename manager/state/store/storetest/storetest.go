// Package storetest provides stores for tests, without a raft node. New returns a store that commits at once:
//
//	s := storetest.New(t)
//	res, err := s.Update(t.Context(), func(tx *store.Tx) error { ... })
//
// With a Script, the test decides itself when transactions are committed.
package storetest

import (
	"context"
	"crypto/rand"
	"sync"
	"testing"
	"time"

	"holdfast/api/holdfast"
	"holdfast/internal/model/id"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Loop is a cluster with one member. It commits what the store proposes at once, unless Hold was called.
type Loop struct {
	Store *store.MemoryStore

	wake chan struct{}
	mu   sync.Mutex
	next uint64 // index of the next entry
	term uint64
	held bool
}

// New returns a store that commits all transactions at once, until the test ends.
func New(t testing.TB) *store.MemoryStore { return NewLoop(t, store.Options{}).Store }

// NewLoop is like New, with options, and returns the Loop.
func NewLoop(t testing.TB, o store.Options) *Loop {
	t.Helper()
	l := &Loop{wake: make(chan struct{}, 1), next: 1}
	o.Proposer = l
	if o.ClusterID == "" {
		o.ClusterID = "test"
	}
	if o.Clock == nil {
		o.Clock = time.Now
	}
	if o.NewID == nil {
		o.NewID = id.New
	}
	if o.NewTxnID == nil {
		o.NewTxnID = func() []byte {
			b := make([]byte, 16)
			rand.Read(b)
			return b
		}
	}
	s, err := store.New(o)
	if err != nil {
		t.Fatal(err)
	}
	l.Store = s
	done := make(chan struct{})
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		defer close(done)
		for {
			select {
			case <-ctx.Done():
				return
			case <-l.wake:
				l.Commit(t)
			}
		}
	}()
	t.Cleanup(func() {
		cancel()
		<-done
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	l.Lead(t)
	return l
}

// Lead starts a new term, with the store as the leader.
func (l *Loop) Lead(t testing.TB) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.term++
	l.Store.Elected(l.term)
	l.apply(t, state.Committed{})
}

// Hold stops commits, or lets them continue.
func (l *Loop) Hold(held bool) {
	l.mu.Lock()
	l.held = held
	l.mu.Unlock()
	l.Wake()
}

// Commit commits all waiting transactions, unless commits are on hold.
func (l *Loop) Commit(t testing.TB) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.held {
		return
	}
	for data := l.Store.Next(l.term); data != nil; data = l.Store.Next(l.term) {
		l.apply(t, state.Committed{Data: data})
	}
}

// ChangePeer commits a membership change.
func (l *Loop) ChangePeer(t testing.TB, change state.ChangeType, p holdfast.Peer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.apply(t, state.Committed{Change: change, Peer: p})
}

func (l *Loop) apply(t testing.TB, e state.Committed) {
	e.Index, e.Term = l.next, l.term
	if err := l.Store.Apply([]state.Committed{e}); err != nil {
		t.Errorf("apply: %v", err)
	}
	l.next++
}

// Wake implements state.Proposer.
func (l *Loop) Wake() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// ReadIndex implements state.Proposer. A single member is always up to date.
func (l *Loop) ReadIndex(ctx context.Context) error { return ctx.Err() }
