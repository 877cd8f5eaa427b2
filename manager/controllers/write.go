package controllers

import (
	"cmp"
	"context"
	"fmt"
	"maps"

	"holdfast/api"
	"holdfast/internal/orchestration/task"
	"holdfast/manager/controllers/internal/reconcile"
	"holdfast/manager/leader"
	"holdfast/manager/rules"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// writeSteps writes the steps that are still valid, in as few transactions as they fit in.
func writeSteps(ctx context.Context, s Store, steps []step) (tooLarge error) {
	ctx = state.WithRequest(ctx, state.Request{Caller: leader.Caller})
	err := store.Splitter[step]{
		Most: maxEdits, Weight: func(s step) int { return len(s.slot.Tasks) },
		Write: func(part []step) error { return writeBatch(ctx, s, part) },
		TooLarge: func(s step, err error) error { // the other services go on
			s.plan.void, tooLarge = true, err
			return nil
		},
	}.All(steps)
	return cmp.Or(err, tooLarge)
}

// writeInParts calls write for all items, in as few transactions as they fit in.
func writeInParts[T any](ctx context.Context, s Store, items []T, write func(*store.Tx, []T) error) error {
	return store.Splitter[T]{Most: maxEdits, Write: func(part []T) error {
		_, err := s.Update(state.WithRequest(ctx, state.Request{Caller: leader.Caller}), func(tx *store.Tx) error { return write(tx, part) })
		return err
	}}.All(items)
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
	slot := t.SlotState
	if c.Old != nil && task.Wanted(c.Old) && slot.GetStopRequestedAt() != nil {
		slot = slot.Copy()
		slot.StopRequestedAt = store.Timestamp(tx.Now()) // the grace period begins now, however old the plan is
	}
	t.SlotState = slot
	if p.view.format < store.FormatSlots {
		t.SlotState = nil
	}
	stored, err := write(tx, &t)
	if err == nil && t.SlotState == nil {
		rest.slots[stored.ID] = slot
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
		back, err := rules.RollbackFailedUpdate(tx, s.ID, &s.Meta.Version, p.RollBack)
		if err != nil { // such as for a secret that was removed
			s.UpdateStatus.Message += fmt.Sprintf("; it cannot be rolled back: %s", err)
		} else {
			failedCanary := s.FailedCanary
			s = *back.Copy()
			s.FailedCanary = failedCanary
		}
	}
	_, err := store.Services.Update(tx, &s)
	return err
}
