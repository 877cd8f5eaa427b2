package store

import (
	"context"

	"holdfast/manager/state"
)

// FirstEntry returns the data of a new cluster's first log entry. It runs fn on an empty store, as the leader of
// term 1. A new cluster starts with a log that holds only this entry.
func FirstEntry(o Options, req state.Request, fn func(*Tx) error) ([]byte, error) {
	s, err := New(o)
	if err != nil {
		return nil, err
	}
	const term = 1
	s.Elected(term)
	s.resetHead(term, nil)
	if _, err := s.Update(WithQueued(state.WithRequest(context.Background(), req), &Queued{}), fn); err != nil {
		return nil, err
	}
	return s.Next(term), nil
}
