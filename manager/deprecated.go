package manager

import (
	"context"
	"errors"

	"holdfast/errkind"
)

// Leading reports whether this manager is the leader, as far as it knows.
//
// Deprecated: Ask for the cluster's status with a client, which names the leader.
func (m *Manager) Leading() bool { return m.node.Leading() }

// waitForVote waits until this manager is a voter, for at most Config.ReadyTimeout.
func (m *Manager) waitForVote(ctx context.Context) error {
	if m.cfg.ReadyTimeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, m.cfg.ReadyTimeout)
		defer cancel()
	}
	raftID := m.node.Identity().RaftID
	err := m.node.WaitFor(ctx, func() bool {
		self, member := m.store.Applied().Peer(raftID)
		return member && !self.Learner
	})
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return errkind.New(errkind.DeadlineReached, "not ready after %v: this manager has not caught up", m.cfg.ReadyTimeout).
			WithHint("start it without --ready-timeout")
	}
	return err
}
