package takeover

import (
	"context"
	"errors"
	"time"

	"holdfast/internal/model/id"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// This file makes copies of a store that commit their writes in memory, without Raft.

// scratchProposer is a cluster of one member.
type scratchProposer chan struct{}

// Wake implements state.Proposer.
func (p scratchProposer) Wake() {
	select {
	case p <- struct{}{}:
	default:
	}
}

// ReadIndex implements state.Proposer.
func (scratchProposer) ReadIndex(ctx context.Context) error { return ctx.Err() }

// withScratchCopy calls use with a copy of a store. Its context ends if a write cannot be applied.
func withScratchCopy(ctx context.Context, original *store.MemoryStore, use func(context.Context, *store.MemoryStore) error) error {
	wake := make(scratchProposer, 1)
	s, err := original.Fork(store.Options{Proposer: wake, Clock: time.Now, NewID: id.New, NewTxnID: id.NewTransaction})
	if err != nil {
		return err
	}
	term := s.Applied().Term + 1
	apply := func(data []byte) error {
		return s.Apply([]state.Committed{{Index: s.Applied().Index + 1, Term: term, Data: data}})
	}
	s.Elected(term)
	if err := apply(nil); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	failed := make(chan error)
	go func() {
		var err error
		for err == nil && ctx.Err() == nil {
			if data := s.Next(term); data != nil {
				err = apply(data)
				continue
			}
			select {
			case <-wake:
			case <-ctx.Done():
			}
		}
		cancel()
		failed <- err
	}()
	err = use(ctx, s)
	cancel()
	return errors.Join(err, <-failed, s.Close())
}
