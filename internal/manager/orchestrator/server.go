package orchestrator

import (
	"context"
	"errors"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/orchestrator/reconcile"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// Server implements holdfast.PlacementServer, holdfast.HomesServer and holdfast.CopiesServer.
type Server struct {
	holdfast.UnimplementedPlacementServer
	holdfast.UnimplementedHomesServer
	holdfast.UnimplementedCopiesServer
	Store interface {
		Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error)
	}
}

// errDryRun ends the transaction of a dry run, so that nothing is written.
var errDryRun = errors.New("a dry run writes nothing")

// Rebalance implements holdfast.PlacementServer. Services does the rest.
func (s *Server) Rebalance(ctx context.Context, r *holdfast.RebalanceRequest) (*holdfast.RebalanceResponse, error) {
	reply := &holdfast.RebalanceResponse{}
	result, err := s.Store.Update(ctx, func(tx *store.Tx) error {
		reply.Services = nil
		v, err := newView(tx)
		if err != nil {
			return err
		}
		for _, id := range r.ServiceIDs {
			found, err := rebalanceService(tx, v, id)
			if err != nil {
				return err
			}
			reply.Services = append(reply.Services, found)
		}
		if r.DryRun {
			return errDryRun
		}
		return nil
	})
	if errors.Is(err, errDryRun) {
		err = nil
	}
	if err != nil {
		return nil, err
	}
	if result.Replayed {
		for range r.ServiceIDs {
			reply.Services = append(reply.Services, &holdfast.ServiceBalance{Reason: "this request was already carried out", Waits: true})
		}
	}
	return reply, nil
}

// rebalanceService lets the tasks of a service move, and returns which will. Those that could not move before are tried again.
func rebalanceService(tx *store.Tx, v *view, id string) (*holdfast.ServiceBalance, error) {
	s := store.Services.Get(tx, id)
	if s == nil {
		return nil, errcode.NotFound.New().On(store.Services.Noun(), id)
	}
	if err := forgetFailedMoves(tx, id); err != nil {
		return nil, err
	}
	movable := reconcile.Movable(v.input(id, tx.Now()))
	found := &holdfast.ServiceBalance{Reason: movable.Obstacle, Waits: movable.Temporary}
	if movable.Obstacle == "" {
		found = v.balance.All(s, movable.Tasks, tx.Now())
	}
	if s.Rebalancing || len(found.Moves) == 0 && !movable.Temporary {
		return found, nil
	}
	s = s.Copy()
	s.Rebalancing = true
	_, err := store.Services.Update(tx, s)
	return found, err
}

// forgetFailedMoves clears the mark of tasks that were to move, and have no successor any more.
func forgetFailedMoves(tx *store.Tx, serviceID string) error {
	for _, t := range find(tx, store.Tasks, store.ByServiceID(serviceID)) {
		succeeds := func(o *api.Task) bool { return o.ID != t.ID && task.Live(o) }
		if !t.Moves || !task.Wanted(t) || slices.ContainsFunc(find(tx, store.Tasks, store.BySlot(serviceID, t.Slot)), succeeds) {
			continue
		}
		t = t.Copy()
		t.Moves = false
		if _, err := store.Tasks.Update(tx, t); err != nil {
			return err
		}
	}
	return nil
}
