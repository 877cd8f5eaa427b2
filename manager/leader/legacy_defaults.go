package leader

import (
	"context"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// LegacyDefaults marks the services that existed when the format was raised from 1 or 2, so that they keep their defaults. These services
// may not fit into the transaction that raises the format. That transaction only sets Cluster.LegacyDefaultsUntil, which protects them
// until all are marked.
type LegacyDefaults struct {
	Store Members
}

// Name implements Task.
func (LegacyDefaults) Name() string { return "record the legacy defaults of the services" }

// Kinds implements Task.
func (LegacyDefaults) Kinds() []holdfast.Kind { return []holdfast.Kind{holdfast.Kind_KIND_CLUSTER} }

// Signal implements Task.
func (LegacyDefaults) Signal() <-chan struct{} { return nil }

// Run implements Task.
func (l LegacyDefaults) Run(ctx context.Context, _ Changes) (time.Duration, error) {
	const perTransaction = 256
	root := l.Store.Root()
	c := store.ClusterOf(root)
	if c.GetLegacyDefaultsUntil() == 0 {
		return 0, nil
	}
	var ids []string
	for o := range store.Services.After(root, "") {
		if s, _ := o.(*api.Service); !s.LegacyDefaults && servicespec.PredatesDefaults(c, s) {
			ids = append(ids, s.ID)
		}
	}
	ctx = state.WithRequest(ctx, state.Request{Caller: Caller, Message: "existing services keep their defaults after the upgrade"})
	err := store.Splitter[string]{Most: perTransaction, Write: func(part []string) error {
		_, err := l.Store.Update(ctx, func(tx *store.Tx) error { return recordLegacyDefaults(tx, part) })
		return err
	}}.All(ids)
	if err != nil {
		return 0, err
	}
	_, err = l.Store.Update(ctx, func(tx *store.Tx) error {
		done := store.ClusterOf(tx).Copy()
		done.LegacyDefaultsUntil = 0
		_, err := store.Clusters.Update(tx, done)
		return err
	})
	return 0, err
}

func recordLegacyDefaults(tx *store.Tx, ids []string) error {
	for _, id := range ids {
		s := store.Services.Get(tx, id).Copy()
		if s == nil {
			continue
		}
		s.LegacyDefaults = true
		if _, err := store.Services.Update(tx, s); err != nil {
			return err
		}
	}
	return nil
}
