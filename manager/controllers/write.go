package controllers

import (
	"context"
	"fmt"
	"maps"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/manager/controllers/internal/reconcile"
	"holdfast/manager/leader"
	"holdfast/manager/rules"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// writeSteps writes the steps that are still valid, in as few transactions as they fit in.
func writeSteps(ctx context.Context, s Store, steps []step) (tooLarge error) {
	ctx = state.WithRequest(ctx, state.Request{Caller: leader.Caller})
	for most := maxEdits; len(steps) > 0; {
		n, edits := 0, 0
		for ; n < len(steps) && edits < most; n++ {
			edits += max(1, len(steps[n].slot.Tasks))
		}
		switch err := writeBatch(ctx, s, steps[:n]); {
		case errkind.Is(err, errkind.Limit) && n > 1:
			most = min(most, edits) / 2
			continue
		case errkind.Is(err, errkind.Limit): // the other services go on
			steps[0].plan.void, tooLarge, most = true, err, maxEdits
		case err != nil:
			return err
		}
		steps = steps[n:]
	}
	return tooLarge
}

func writeBatch(ctx context.Context, s Store, steps []step) error {
	var rest *unstored // counts only if the transaction is committed
	_, err := s.Update(ctx, func(tx *store.Tx) error {
		rest = newUnstored()
		valid, err := validSteps(tx, steps)
		if err != nil {
			return err
		}
		for _, s := range valid {
			if err := s.apply(tx, rest); err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil {
		kept := steps[0].plan.view.unstored
		maps.Copy(kept.slots, rest.slots)
		maps.Copy(kept.updates, rest.updates)
	}
	return err
}

// apply makes the changes of a step. What the cluster's format cannot store goes to rest.
func (s step) apply(tx *store.Tx, rest *unstored) error {
	if s.service != nil {
		return s.plan.writeService(tx, *s.service, rest)
	}
	for _, c := range s.slot.Tasks {
		if err := s.plan.writeTask(tx, c, rest); err != nil {
			return err
		}
	}
	return nil
}

func (p *plan) writeTask(tx *store.Tx, c reconcile.TaskChange, rest *unstored) error {
	if c.New == nil {
		_, err := store.Tasks.Delete(tx, c.Old.ID)
		return err
	}
	t, write := *c.New, store.Tasks.Update
	if c.Old == nil {
		write = store.Tasks.Create
	}
	if p.view.format < store.FormatSlots {
		t.SlotState = nil
	}
	stored, err := write(tx, &t)
	if err == nil && t.SlotState == nil {
		rest.slots[stored.ID] = c.New.SlotState
	}
	return err
}

func (p *plan) writeService(tx *store.Tx, s api.Service, rest *unstored) error {
	status := s.UpdateStatus
	s.UpdateStatus = status.Copy()
	if p.view.format < store.FormatSlots && status != nil {
		rest.updates[s.ID], s.UpdateStatus.Progress = status, nil
		p.again = true // the store may see no change, and then reports none
	}
	if p.RollBack != "" {
		if back, err := rules.RollbackService(tx, s.ID, &s.Meta.Version); err != nil { // such as for a secret that was removed
			s.UpdateStatus.Message += fmt.Sprintf("; it cannot be rolled back: %s", err)
		} else {
			s = *back.Copy()
			s.UpdateStatus.Message = p.RollBack
		}
	}
	_, err := store.Services.Update(tx, &s)
	return err
}
