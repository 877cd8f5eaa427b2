package peers

import (
	"cmp"
	"context"
	"time"

	"holdfast/ca"
	"holdfast/manager/rules"
	"holdfast/manager/state/store"
)

// evictInterval is how long a connection may outlast its certificate's expiry.
const evictInterval = time.Second

// CheckProof fails if the certificate of a connection is outdated, as far as this manager knows.
func (m *Member) CheckProof(who ca.Identity, p ca.Proof) error {
	return rules.CheckProof(store.Clusters.Get(m.Store.Root(), m.ClusterID), who, p, m.Clock())
}

// Evict calls sweep to close the connections whose certificates are no longer accepted, until ctx ends.
func (m *Member) Evict(ctx context.Context, sweep func(func(ca.Identity, ca.Proof) error) []error) error {
	check := func(who ca.Identity, p ca.Proof) error {
		return cmp.Or(rules.CheckOwner(m.Store.Root(), who), m.CheckProof(who, p))
	}
	version := func() uint64 { return store.Clusters.Version(m.Store.Root(), m.ClusterID) }
	for {
		seen := version()
		if reasons := sweep(check); len(reasons) > 0 {
			m.Logger.Info("closed connections whose certificates are no longer accepted", "count", len(reasons), "first", reasons[0])
		}
		pause, cancel := context.WithTimeout(ctx, evictInterval)
		err := m.Node.WaitFor(pause, func() bool { return version() != seen })
		stopped := ctx.Err() != nil || err != nil && pause.Err() == nil
		cancel()
		if stopped {
			return nil
		}
	}
}
