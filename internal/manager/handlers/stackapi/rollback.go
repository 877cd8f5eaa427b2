package stackapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/errcode"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// errDecode ends a transaction that needs the request of a release. The request is decoded outside of the
// transaction, which keeps all other writers waiting.
var errDecode = errors.New("the release must be decoded first")

// Rollback takes back the deployed release, or deploys the request of an earlier one again. Either creates a new release.
func (s *Server) Rollback(ctx context.Context, r *holdfast.RollbackRequest) (*holdfast.DeployResponse, error) {
	if r.Name == "" {
		return nil, errcode.Empty.At("name").On("stack", "")
	}
	who := rights.Of(ctx)
	if err := cmp.Or(who.CheckStack(r.Name), who.CheckHistory(r.MaxHistory)); err != nil {
		return nil, err
	}
	if r.Number != 0 || !r.ExpectIgnoresRecorded {
		return s.rollBack(ctx, r, (*deployment).follow)
	}

	// What docker has just deployed is recorded without waiting for more. Otherwise the rollback would take back the release before that.
	record, err := s.pendingRecord(ctx, r.Name)
	switch {
	case err != nil:
		return nil, err
	case record != nil && r.DryRun:
		dry := *s
		dry.store = prefixed{s.store, record}
		return dry.rollBack(ctx, r, (*deployment).follow)
	case record != nil: // the caller's request ID belongs to the rollback
		if _, err := s.store.Update(state.WithRequest(ctx, state.Request{Caller: leader.Caller}), record); err != nil {
			return nil, err
		}
	}
	return s.rollBack(ctx, r, (*deployment).follow)
}

// pendingRecord returns the transaction that records the latest changes of Docker's clients as a release, or nil if there are none.
func (s *Server) pendingRecord(ctx context.Context, stack string) (func(*store.Tx) error, error) {
	tx, err := s.reader.Read(ctx)
	if err != nil {
		return nil, err
	}
	log, ok := store.LogOf(tx)
	if !ok || rules.Follows(tx) != "" || onlyScalesPending(tx, stack) {
		return nil, nil
	}
	concerns := func(c state.Change) bool { return slices.Contains(changed(c), stack) }
	for revision := range log.ThroughDocker(readReleases(tx, stack).deployed().GetMeta().CreatedVersion.Index) {
		if slices.ContainsFunc(revision.Changes, concerns) {
			return prepareRecord(tx, stack, revision.Revision)
		}
	}
	return nil, nil
}

// prefixed is a Store whose transactions all begin with the same write. A dry run thus sees that write, and discards it with its own.
type prefixed struct {
	Store
	first func(*store.Tx) error
}

func (p prefixed) Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error) {
	return p.Store.Update(ctx, func(tx *store.Tx) error {
		if err := p.first(tx); err != nil {
			return err
		}
		return fn(tx)
	})
}

// rollBack calls follow in a transaction, with the way that a request asks for and the plan of its target.
func (s *Server) rollBack(
	ctx context.Context, r *holdfast.RollbackRequest, follow func(*deployment, *way, *plan) error,
) (*holdfast.DeployResponse, error) {
	var expect *uint64
	if e, ok := r.Expect.(*holdfast.RollbackRequest_ExpectRelease); ok {
		expect = &e.ExpectRelease
	}
	ctx = state.GoingBack(ctx)
	var source *api.Release // the release whose plan is p
	var p *plan
	for {
		var w *way
		var recall bool
		resp, err := s.deploy(ctx, r.Name, r.DryRun, func(d *deployment) (err error) {
			if err := d.releases.checkExpected(d.stack, d.releases.expectation(expect, r.ExpectIgnoresRecorded)); err != nil {
				return err
			}
			if w, err = d.wayBack(r.Number); err != nil {
				return err
			}
			if source == nil || source.ID != w.target.ID {
				recall = store.Verbatim(d.tx)
				return errDecode
			}
			return follow(d, w, p)
		})
		if !errors.Is(err, errDecode) {
			return resp, err
		}
		source = w.target
		if p, err = s.planRollback(ctx, source, recall); err != nil {
			return nil, err
		}
		p.maxHistory = cmp.Or(int(r.MaxHistory), defaultMaxHistory)
	}
}

// planRollback returns the plan that deploys a release again, with exactly the same secrets and configs. With recall, these may have
// been removed.
func (s *Server) planRollback(ctx context.Context, source *api.Release, recall bool) (*plan, error) {
	request, err := deployedRequest(source)
	if err != nil {
		return nil, err
	}
	tx, err := s.reader.Read(ctx)
	if err != nil {
		return nil, err
	}
	if recall {
		secrets().recall(tx, request.Secrets, request.StagedSecrets)
		configs().recall(tx, request.Configs, request.StagedConfigs)
	}
	p, err := newPlan(request)
	if err != nil {
		return nil, explainRollback(err, source.Number)
	}
	p.release = api.Release{RollbackOf: source.Number, Digest: source.Digest, Request: source.Request}
	return p, nil
}

// recall takes the data of secrets or configs that were removed from the history. A Docker swarm does not keep those that only earlier
// releases need.
func (k kind[T, S]) recall(tx store.ReadTx, specs []S, staged map[string]string) {
	var zero T
	log, ok := store.LogOf(tx)
	for i := range specs {
		name := k.annotations(&specs[i]).Name
		if !ok || staged[name] == "" || k.table.Get(tx, staged[name]) != zero {
			continue
		}
		for v := range log.Versions(k.table.AnyTable, staged[name]) {
			if o, ok := v.Object.(T); ok {
				*k.data.data(&specs[i]) = *k.data.data(k.spec(o))
			}
		}
		if len(*k.data.data(&specs[i])) > 0 {
			delete(staged, name)
		}
	}
}

// explainRollback turns the error for an invalid request into errkind.Refused. The request was valid when the release
// was first deployed, but does not fit the current state anymore.
func explainRollback(err error, release uint64) error {
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok || e.Kind != errkind.Invalid && e.Kind != errkind.Refused {
		return err
	}
	at := *e
	at.Kind, at.Msg = errkind.Refused, fmt.Sprintf("%s; therefore release %d cannot be deployed again", e.Msg, release)
	return &at
}
