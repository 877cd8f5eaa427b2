package leader

import (
	"context"
	"log/slog"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Format raises the cluster's format once all members can read the next one, unless the cluster's spec holds it back.
type Format struct {
	Raft      Raft
	Store     Members
	ClusterID string
	// Reads returns the newest format that a peer can read, or 0 if the peer has not reported it yet.
	Reads  func(raftID uint64) uint32
	Logger *slog.Logger
}

// Name implements Task.
func (Format) Name() string { return "raise the cluster format" }

// Kinds implements Task.
func (Format) Kinds() []holdfast.Kind { return []holdfast.Kind{holdfast.Kind_KIND_CLUSTER} }

// Signal implements Task.
func (f Format) Signal() <-chan struct{} { return f.Raft.Changed() }

// Run implements Task.
func (f Format) Run(ctx context.Context, _ Changes) (time.Duration, error) {
	c := store.Clusters.Get(f.Store.Root(), f.ClusterID)
	if c == nil || c.Spec.HoldFormat || c.Format >= store.Format {
		return 0, nil
	}
	to, err := f.readable(ctx)
	if err != nil || to <= c.Format {
		return 0, err
	}
	if endsLegacyDefaults(c, to) && to < store.FormatLegacyDefaults {
		return 0, nil // format 3 cannot record that the services keep their defaults
	}
	ctx = state.WithRequest(ctx, state.Request{Caller: Caller, Message: "all managers support the new cluster format"})
	_, err = f.Store.Update(ctx, func(tx *store.Tx) error {
		c := store.Clusters.Get(tx, f.ClusterID)
		if c == nil || c.Spec.HoldFormat || c.Format >= to {
			return nil
		}
		c = c.Copy()
		if endsLegacyDefaults(c, to) {
			c.LegacyDefaultsUntil = tx.Revision()
		}
		if c.Format < store.FormatLeftData && to >= store.FormatLeftData {
			c.FirstHomeWinsUntil = tx.Revision()
		}
		// Resources were not limited before, so the cluster must have room to grow.
		if room := 2 * store.ResourceBytes(tx); c.Format < store.FormatQuota && to >= store.FormatQuota && room > store.DefaultResourceQuota {
			c.Spec.ResourceQuota = &api.ResourceQuota{Bytes: room}
		}
		c.Format = to
		_, err := store.Clusters.Update(tx, c)
		return err
	})
	if err == nil {
		f.Logger.Info("raised the cluster format", "format", to)
	}
	return 0, err
}

// endsLegacyDefaults reports whether raising the format changes the defaults of a cluster's services. The services of a followed swarm have
// always had Swarm's defaults.
func endsLegacyDefaults(c *api.Cluster, to uint32) bool {
	return c.Follows == "" && c.Format <= servicespec.LastFormatWithLegacyDefaults && to > servicespec.LastFormatWithLegacyDefaults
}

// readable returns the newest format that all members can read. It returns 0 if one is unreachable, since that one may
// come back as an older version.
func (f Format) readable(ctx context.Context) (uint32, error) {
	st, err := f.Raft.Status(ctx)
	if err != nil {
		return 0, err
	}
	to := uint32(store.Format)
	for _, p := range f.Store.Applied().Peers {
		switch {
		case p.RaftID == st.RaftID:
		case !st.Reachable(p.RaftID):
			return 0, nil
		default:
			to = min(to, f.Reads(p.RaftID))
		}
	}
	return to, nil
}
