package peers

import (
	"cmp"
	"context"
	"time"

	"holdfast/internal/ca"
	"holdfast/internal/manager/auth/certificates"
	"holdfast/internal/manager/member/metrics"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// evictInterval is how long a connection may outlast its certificate's expiry.
const evictInterval = time.Second

// CheckProof fails if the certificate of a connection is outdated, as far as this manager knows. Otherwise the certificate counts as
// in use.
func (m *Member) CheckProof(who ca.Identity, p ca.Proof) error {
	now := m.Clock()
	err := certificates.CheckProof(store.Clusters.Get(m.Store.Root(), m.ClusterID), who, p, now)
	if err == nil {
		m.users.Note(who, p, now)
	}
	return err
}

// UserCertificates returns, for each user of this manager, the certificate in use that expires first.
func (m *Member) UserCertificates() (all []metrics.UserCertificate) {
	for user, use := range m.users.FirstToExpire(store.Clusters.Get(m.Store.Root(), m.ClusterID), m.Clock()) {
		all = append(all, metrics.UserCertificate{User: user, Life: use.Life, UsedAt: use.At})
	}
	return all
}

// EngineRole returns the role of a node that is or was a manager engine, and else "".
func (m *Member) EngineRole(nodeID string) ca.Role {
	switch n := store.Nodes.Get(m.Store.Root(), nodeID); {
	case kinds.IsManagerEngine(n):
		return call.ManagerEngine
	case n.GetManagerEngine() != nil:
		return ca.Worker
	}
	return ""
}

// IsRemoved reports whether a node was removed. That it is missing is not enough, since this manager may not have heard of it yet.
func (m *Member) IsRemoved(nodeID string) bool {
	tx := m.Store.Root()
	return store.Nodes.Get(tx, nodeID) == nil && store.Clusters.Get(tx, m.ClusterID).GetBlacklistedCertificates()[nodeID] != nil
}

// Evict calls sweep to close the connections whose certificates are no longer accepted, until ctx ends.
// sweep returns why it has closed some, and when it must be called again at the latest, or 0.
func (m *Member) Evict(ctx context.Context, sweep func(func(ca.Identity, ca.Proof) error) ([]error, time.Duration)) error {
	check := func(who ca.Identity, p ca.Proof) error {
		return cmp.Or(certificates.CheckOwner(m.Store.Root(), who), m.CheckProof(who, p))
	}
	version := func() uint64 { return store.Clusters.Version(m.Store.Root(), m.ClusterID) }
	for {
		seen := version()
		reasons, again := sweep(check)
		if len(reasons) > 0 {
			m.Logger.Info("closed connections whose certificates are no longer accepted", "count", len(reasons), "first", reasons[0])
		}
		pause, cancel := context.WithTimeout(ctx, cmp.Or(again, evictInterval))
		err := m.Node.WaitForCluster(pause, func() bool { return version() != seen })
		stopped := ctx.Err() != nil || err != nil && pause.Err() == nil
		cancel()
		if stopped {
			return nil
		}
	}
}
