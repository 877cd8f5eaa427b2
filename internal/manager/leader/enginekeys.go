package leader

import (
	"context"
	"time"

	"holdfast/api/holdfast"
	"holdfast/internal/manager/auth/clusterkeys"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// EngineKeys renews the keys that the Docker Engines share, twice a day.
type EngineKeys struct {
	Store     Members
	ClusterID string
	Clock     func() time.Time
}

// Name implements Task.
func (EngineKeys) Name() string { return "rotate the engines' network encryption keys" }

// Kinds implements Task.
func (EngineKeys) Kinds() []holdfast.Kind { return []holdfast.Kind{holdfast.Kind_KIND_CLUSTER} }

// Signal implements Task.
func (EngineKeys) Signal() <-chan struct{} { return nil }

// Run implements Task.
func (k EngineKeys) Run(ctx context.Context, _ Changes) (time.Duration, error) {
	c := store.Clusters.Get(k.Store.Root(), k.ClusterID)
	if c == nil {
		return 0, nil
	}
	if wait := clusterkeys.EngineKeysDue(c, k.Clock()); wait > 0 {
		return wait, nil
	}
	ctx = state.WithRequest(ctx, state.Request{Caller: Caller, Message: "rotate the engines' network encryption keys"})
	_, err := k.Store.Update(ctx, func(tx *store.Tx) error {
		c := store.Clusters.Get(tx, k.ClusterID)
		if c == nil || clusterkeys.EngineKeysDue(c, k.Clock()) > 0 {
			return nil
		}
		if len(c.NetworkBootstrapKeys) > 0 && !tx.ClockIsTrusted() { // the task begins anew once the clock is trusted
			return nil
		}
		c = c.Copy()
		if err := clusterkeys.RenewEngineKeys(c, k.Clock()); err != nil {
			return err
		}
		_, err := store.Clusters.Update(tx, c)
		return err
	})
	return 0, err // the change makes the task run again, which returns the time until the next one
}
