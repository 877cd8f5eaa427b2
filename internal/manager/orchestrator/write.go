package orchestrator

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"holdfast/api"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/orchestrator/reconcile"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/rules/copies"
	"holdfast/internal/model/orchestration/task"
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
	_, err := s.Update(ctx, func(tx *store.Tx) error {
		valid, err := validSteps(tx, steps)
		if err != nil {
			return err
		}
		guard := copies.NewGuard(tx)
		for _, s := range valid {
			if err := s.apply(tx, guard); err != nil {
				return err
			}
		}
		return nil
	})
	return err
}

// apply makes the changes of a step.
func (s step) apply(tx *store.Tx, guard *copies.Guard) error {
	if s.service != nil {
		return s.plan.writeService(tx, *s.service)
	}
	// The plan has asked a guard, too. But it has not seen what other plans start.
	hasRival := func(c reconcile.TaskChange) bool { return starts(c) && guard.Admit(c.New) != "" }
	if slices.ContainsFunc(s.slot.Tasks, hasRival) {
		s.plan.again = true
		return nil
	}
	return writeTasks(tx, s.slot)
}

// starts reports whether a change tells an engine to start a task that it has prepared.
func starts(c reconcile.TaskChange) bool {
	return c.Old != nil && c.New != nil && task.Assigned(c.Old) && task.Held(c.Old) && task.Live(c.New) && !task.Held(c.New)
}

func writeTasks(tx *store.Tx, change reconcile.SlotChange) error {
	for _, c := range change.Tasks {
		if err := writeTask(tx, c); err != nil {
			return err
		}
	}
	return nil
}

// recordVolumes records the volumes of tasks that were not recorded at their assignment, as after a takeover, or after a cache has become
// data.
func recordVolumes(ctx context.Context, s Store, taskIDs []string) error {
	return writeInParts(ctx, s, taskIDs, func(tx *store.Tx, part []string) error {
		for _, id := range part {
			t := store.Tasks.Get(tx, id)
			if service := store.Services.Get(tx, t.GetServiceID()); service != nil && task.Live(t) {
				if err := copies.Record(tx, service, t); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

func writeTask(tx *store.Tx, c reconcile.TaskChange) error {
	if c.New == nil {
		_, err := store.Tasks.Delete(tx, c.Old.ID)
		return err
	}
	t, write := *c.New, store.Tasks.Update
	if c.Old == nil {
		write = store.Tasks.Create
	}
	if c.Old != nil && task.Wanted(c.Old) && t.SlotState.GetStopRequestedAt() != nil {
		t.SlotState = t.SlotState.Copy()
		t.SlotState.StopRequestedAt = store.Timestamp(tx.Now()) // the grace period begins now, however old the plan is
	}
	_, err := write(tx, &t)
	return err
}

func (p *plan) writeService(tx *store.Tx, s api.Service) error {
	s.UpdateStatus = s.UpdateStatus.Copy()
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
