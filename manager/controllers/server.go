package controllers

import (
	"context"
	"errors"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/controllers/internal/placement"
	"holdfast/manager/rules"
	"holdfast/manager/state/store"
)

// Server implements holdfast.PlacementServer.
type Server struct {
	holdfast.UnimplementedPlacementServer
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
		b := placement.NewBalance(tx)
		for _, id := range r.ServiceIDs {
			found, err := rebalanceService(tx, b, id)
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
			reply.Services = append(reply.Services, &holdfast.ServiceBalance{Reason: "this request was made before", Waits: true})
		}
	}
	return reply, nil
}

// rebalanceService lets the tasks of a service move, and returns which will. Those that could not move before are tried again.
func rebalanceService(tx *store.Tx, b *placement.Balance, id string) (*holdfast.ServiceBalance, error) {
	s := store.Services.Get(tx, id)
	if s == nil {
		return nil, errkind.New(errkind.NotFound, "not found").On(store.Services.Noun(), id)
	}
	if s.Spec.GetReplicated() == nil {
		return &holdfast.ServiceBalance{Reason: "only the tasks of replicated services can run elsewhere"}, nil
	}
	managers, err := placement.ManagersOf(tx)
	if err != nil {
		return nil, err
	}
	p := plan{tx: tx, service: s, spec: rules.WithDefaults(s).Spec, now: tx.Now(), managers: managers, nodes: map[string]*api.Node{}}
	if p.tasks, err = store.Tasks.FindAll(tx, store.ByServiceID(id)); err != nil {
		return nil, err
	}
	if err := p.tryAgain(tx); err != nil {
		return nil, err
	}
	var places []place
	for _, at := range p.places() {
		if at.wanted() != nil {
			p.keepRunning(at)
			places = append(places, at)
		}
	}
	tasks, why, later := p.movable(places)
	found := &holdfast.ServiceBalance{Reason: why, Waits: later}
	if why == "" {
		found = b.All(s, tasks, p.now)
	}
	if s.Rebalancing || len(found.Moves) == 0 && !later {
		return found, nil
	}
	s = s.Copy()
	s.Rebalancing = true
	_, err = store.Services.Update(tx, s)
	return found, err
}

// tryAgain forgets about tasks that they could not move before.
func (p *plan) tryAgain(tx *store.Tx) error {
	for i, t := range p.tasks {
		if !t.Moves || t.DesiredState > api.TaskState_RUNNING {
			continue
		}
		if follows, err := hasSuccessor(tx, t); err != nil || follows {
			return err
		}
		next := t.Copy()
		next.Moves = false
		next, err := store.Tasks.Update(tx, next)
		if err != nil {
			return err
		}
		p.tasks[i] = next
	}
	return nil
}

// hasSuccessor reports whether another task is to run in the place of one that moves.
func hasSuccessor(tx store.ReadTx, t *api.Task) (bool, error) {
	all, err := store.Tasks.FindAll(tx, store.BySlot(t.ServiceID, t.Slot))
	return slices.ContainsFunc(all, func(o *api.Task) bool {
		return o.ID != t.ID && o.DesiredState <= api.TaskState_RUNNING && !ended(o)
	}), err
}
