package orchestrator

import (
	"context"
	"crypto/sha256"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/rules/copies"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// ChangeCopies implements holdfast.CopiesServer.
func (s *Server) ChangeCopies(ctx context.Context, c *holdfast.CopiesChange) (*holdfast.MovePlan, error) {
	digest := sha256.Sum256([]byte(c.RequestID)) // a manager makes an ID for each change
	ctx = state.WithRequest(ctx, state.Request{
		ID: c.RequestID, Digest: digest[:], Caller: c.Caller, Message: c.Message, Origin: holdfast.Origin_ORIGIN_GRPC,
	})

	plan := &holdfast.MovePlan{}
	isMove := c.Step == holdfast.CopiesChange_MOVE
	err := s.updateOrTry(ctx, isMove && c.HoldID == "", func(tx *store.Tx) (err error) {
		if isMove {
			plan, err = moveWithData(tx, c)
			return err
		}
		return copies.Apply(tx, c)
	})
	if err != nil {
		return nil, err
	}
	return plan, nil
}

// Holds removes the holds on local volumes that were not renewed, so that their tasks start again. It implements leader.Task.
type Holds struct {
	Store Store
	Clock func() time.Time
}

// Name implements leader.Task.
func (Holds) Name() string { return "end expired holds on local volumes" }

// Kinds implements leader.Task.
func (Holds) Kinds() []holdfast.Kind { return []holdfast.Kind{holdfast.Kind_KIND_LOCAL_VOLUME} }

// Signal implements leader.Task.
func (Holds) Signal() <-chan struct{} { return nil }

// Run implements leader.Task.
func (h Holds) Run(ctx context.Context, _ leader.Changes) (again time.Duration, _ error) {
	now := h.Clock()
	var expired []*api.LocalVolume
	for _, v := range copies.Held(h.Store.Root()) {
		if copies.HasExpired(v.Hold, now) {
			expired = append(expired, v)
		} else {
			again = sooner(again, store.Time(v.Hold.Until).Sub(now))
		}
	}

	return again, writeInParts(ctx, h.Store, expired, func(tx *store.Tx, part []*api.LocalVolume) error {
		for _, v := range part {
			if isRenewed := store.LocalVolumes.Version(tx, v.ID) != v.Meta.Version.Index; isRenewed {
				continue
			}
			v = v.Copy()
			v.Hold = nil
			if _, err := store.LocalVolumes.Update(tx, v); err != nil {
				return err
			}
		}
		return nil
	})
}
