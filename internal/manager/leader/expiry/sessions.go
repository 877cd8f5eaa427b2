package expiry

import (
	"context"
	"maps"
	"slices"

	"holdfast/api"
	"holdfast/internal/manager/leader"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// SessionMessage is the reason that the history shows for the removal of a resource whose session is gone.
const SessionMessage = "the session has ended"

// sessions finds the resources whose session is gone. It holds only hints, which a full pass rebuilds. The store decides what is removed.
type sessions struct {
	used    map[string]bool // IDs of the sessions that resources have joined
	suspect map[string]bool // those among them that may be gone
}

func newSessions() sessions { return sessions{used: map[string]bool{}, suspect: map[string]bool{}} }

// follow notes the sessions of changed resources, and the sessions that were removed.
func (s sessions) follow(changed []*api.Resource, c leader.Changes) {
	for _, r := range changed {
		if r.SessionID != "" && !s.used[r.SessionID] { // it may have ended before this leader has seen it
			s.used[r.SessionID], s.suspect[r.SessionID] = true, true
		}
	}
	for _, change := range c.Objects {
		if old, _ := change.Old.(*api.Resource); change.New == nil && s.used[old.GetID()] {
			s.suspect[old.ID] = true
		}
	}
}

// clear removes the resources of all sessions that are gone, in as many transactions as that takes.
func (s sessions) clear(ctx context.Context, in Store) error {
	ctx = state.WithRequest(ctx, state.Request{Caller: leader.Caller, Message: SessionMessage})
	for len(s.suspect) > 0 {
		var done sweep
		_, err := in.Update(ctx, func(tx *store.Tx) error {
			done = sweep{}
			return done.run(tx, slices.Sorted(maps.Keys(s.suspect)))
		})
		if err != nil {
			return err
		}
		for _, id := range slices.Concat(done.alive, done.emptied) {
			delete(s.suspect, id)
		}
		for _, id := range done.emptied {
			delete(s.used, id)
		}
	}
	return nil
}

// sweep is the result of one transaction that removes the resources of sessions.
type sweep struct {
	alive, emptied []string // IDs of sessions
	batch          leader.Batch
}

func (w *sweep) run(tx *store.Tx, suspects []string) error {
	for _, id := range suspects[:min(len(suspects), store.MaxOperations)] {
		if store.Resources.Version(tx, id) != 0 {
			w.alive = append(w.alive, id)
			continue
		}
		members, complete, err := w.take(tx, id)
		if err != nil {
			return err
		}
		for _, member := range members {
			if _, err := store.Resources.Delete(tx, member); err != nil {
				return err
			}
		}
		if !complete {
			return nil
		}
		w.emptied = append(w.emptied, id)
	}
	return nil
}

// take returns the IDs of as many resources of a session as fit into the transaction.
func (w *sweep) take(tx *store.Tx, session string) (ids []string, complete bool, err error) {
	members, err := store.Resources.AnyTable.Find(tx, store.ByField(kinds.FieldSession, session))
	if err != nil {
		return nil, false, err
	}
	for o := range members {
		if w.batch.Room() == 0 {
			return ids, false, nil
		}
		ids = append(ids, o.GetID())
		w.batch.Add(o.Size())
	}
	return ids, true, nil
}
