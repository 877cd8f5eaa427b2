package stackapi

import (
	"context"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/manager/state/store"
)

// Stop implements holdfast.StopsServer.
func (s *Server) Stop(ctx context.Context, r *holdfast.StopSelection) (*holdfast.StopResult, error) {
	return s.mark(ctx, r, rules.StopService)
}

// Start implements holdfast.StopsServer.
func (s *Server) Start(ctx context.Context, r *holdfast.StopSelection) (*holdfast.StopResult, error) {
	return s.mark(ctx, r, rules.StartService)
}

// mark stops or starts all selected services in one transaction. Only then can the reconciler order them by their dependencies.
func (s *Server) mark(
	ctx context.Context, r *holdfast.StopSelection, change func(*store.Tx, *api.Service) (*api.Service, error),
) (*holdfast.StopResult, error) {
	who := rights.Of(ctx)
	var changes []*holdfast.StackChange
	result, err := s.store.Update(ctx, func(tx *store.Tx) error {
		selected, err := selectServices(tx, who, r)
		if err != nil {
			return err
		}

		changes = nil
		for _, old := range selected {
			now, err := change(tx, old)
			if err != nil {
				return err
			}
			changes = append(changes, markChange(now, now != old))
		}
		return nil
	})
	if err == nil && result.Replayed {
		changes, err = s.markedAt(result.Revision, who, r)
	}
	if err != nil {
		return nil, err
	}
	return &holdfast.StopResult{Revision: result.Revision, Changes: sorted(changes)}, nil
}

// markedAt returns what a request has changed that was committed earlier.
func (s *Server) markedAt(revision uint64, who *rights.Rights, r *holdfast.StopSelection) (changes []*holdfast.StackChange, _ error) {
	tx, err := s.store.At(revision)
	if err != nil { // the request has succeeded, but its revision was compacted
		return nil, nil //nolint:nilerr // see above
	}

	selected, err := selectServices(tx, who, r)
	for _, one := range selected {
		changes = append(changes, markChange(one, one.Meta.Version.Index == revision))
	}
	return changes, err
}

func markChange(s *api.Service, isChanged bool) *holdfast.StackChange {
	if isChanged {
		return services().change(holdfast.StackChange_UPDATED, s)
	}
	return services().change(holdfast.StackChange_UNCHANGED, s)
}

// selectServices returns the services of a request, if the caller may change all of them.
func selectServices(tx store.ReadTx, who *rights.Rights, r *holdfast.StopSelection) (selected []*api.Service, _ error) {
	if (r.Stack == "") == (len(r.ServiceIDs) == 0) {
		return nil, errkind.Field("stack", "exactly one of stack and service_ids must be set")
	}

	if r.Stack != "" {
		if err := who.CheckStack(r.Stack); err != nil {
			return nil, err
		}
		selected = services().ofStack(tx, r.Stack)
		if len(selected) == 0 {
			return nil, errkind.New(errkind.NotFound, "has no services").On("stack", r.Stack).WithHint("to list the stacks: ctl stack ls")
		}
		return selected, nil
	}

	for _, id := range slices.Compact(slices.Sorted(slices.Values(r.ServiceIDs))) {
		if err := who.CheckInStack(tx, store.Services.AnyTable, id); err != nil {
			return nil, err
		}
		s := store.Services.Get(tx, id)
		if s == nil {
			return nil, errcode.NotFound.New().On(store.Services.Noun(), id)
		}
		selected = append(selected, s)
	}
	return selected, nil
}

// applyAndStart is applyRequest that also starts a stack whose services are all stopped. If only some are, somebody has stopped those for
// a reason that the files do not know.
func (d *deployment) applyAndStart(p *plan) error {
	d.started = d.hadStopped && progress.AreAllStopped(services().ofStack(d.tx, d.stack))
	if err := d.applyRequest(p); err != nil || !d.started {
		return err
	}

	for _, s := range services().ofStack(d.tx, d.stack) {
		if _, err := rules.StartService(d.tx, s); err != nil {
			return err
		}
	}
	return nil
}

// stoppedNames returns the names of a stack's stopped services.
func stoppedNames(tx store.ReadTx, stack string) (names []string) {
	for s := range find(tx, store.Services, store.ByStack(stack)) {
		if progress.IsStopped(s) {
			names = append(names, s.Spec.Annotations.Name)
		}
	}
	slices.Sort(names)
	return names
}
