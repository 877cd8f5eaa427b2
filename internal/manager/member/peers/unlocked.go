package peers

import (
	"context"
	"slices"
	"time"

	"holdfast/api/holdfast"
)

const (
	// unlockPatience is how long a reply waits for the managers to store their data keys without a lock.
	unlockPatience = 5 * time.Second
	unlockPoll     = 20 * time.Millisecond
)

// ReportUnlocked tells the other members for which version of the cluster object this manager's data keys are on disk without a lock.
// The version is 0 if they are locked.
func (m *Member) ReportUnlocked(version uint64) {
	if m.unlockedVersion.Swap(version) != version {
		m.Transport.ReportSoon()
	}
}

// AwaitUnlocked returns once each running manager would start without an unlock key, or after unlockPatience.
func (m *Member) AwaitUnlocked(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, unlockPatience)
	defer cancel()
	version := m.Cluster().GetMeta().Version.Index
	isAwaited := func(p holdfast.Peer) bool {
		h, _ := m.Transport.Heard(p.RaftID)
		isRunning := p.RaftID == m.RaftID || time.Since(h.At) <= silence
		return isRunning && m.UpkeepOf(p.RaftID).GetUnlockedVersion() < version
	}
	for ctx.Err() == nil && slices.ContainsFunc(m.Store.Applied().Peers, isAwaited) {
		time.Sleep(unlockPoll)
	}
}
