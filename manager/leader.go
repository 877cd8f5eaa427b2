package manager

import (
	"context"
	"sync"

	"holdfast/manager/controllers"
	"holdfast/manager/leader"
	"holdfast/manager/stackapi"
)

// lead runs the leader's tasks whenever this manager leads, until ctx ends.
func (m *Manager) lead(ctx context.Context) error {
	for m.waitLeading(ctx, true) {
		if m.node.WaitFor(ctx, func() bool { return m.cluster() != nil }) != nil {
			return nil
		}
		term, end := context.WithCancel(ctx)
		var group sync.WaitGroup
		group.Go(func() {
			defer end()
			m.waitLeading(term, false)
		})
		leader.Run(term, m.store, m.cfg.Logger, m.tasks()...)
		group.Wait()
	}
	return nil
}

// waitLeading waits until this manager is the leader, or until it is not, depending on leads. It returns false if ctx
// ended first. It may miss that leadership was lost and won back quickly; then the tasks continue, and miss no
// change.
func (m *Manager) waitLeading(ctx context.Context, leads bool) bool {
	for {
		changed := m.node.Changed()
		if m.node.Leading() == leads {
			return ctx.Err() == nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

func (m *Manager) tasks() []leader.Task {
	clusterID := m.node.Identity().ClusterID
	always := []leader.Task{
		leader.History{Store: m.store, ClusterID: clusterID, Clock: m.cfg.clock},
		leader.Format{Raft: m.node, Store: m.store, ClusterID: clusterID, Reads: m.formatOf, Logger: m.cfg.Logger},
		&stackapi.Recorder{Store: m.store, Clock: m.cfg.clock},
	}
	if m.cluster().GetFollows() != "" { // the swarm's managers do the rest
		return always
	}
	return append(always,
		leader.Nodes{Raft: m.node, Store: m.store},
		leader.Rotation{Store: m.store, ClusterID: clusterID},
		leader.EngineKeys{Store: m.store, ClusterID: clusterID, Clock: m.cfg.clock},
		m.workers,
		&controllers.Services{Store: m.store, ClusterID: clusterID, Clock: m.cfg.clock},
		&controllers.Scheduler{Store: m.store, ClusterID: clusterID, Clock: m.cfg.clock},
		&controllers.Networks{Store: m.store, ClusterID: clusterID},
		&stackapi.Outcomes{Stacks: m.stacks, Store: m.store, Clock: m.cfg.clock},
	)
}

// stepDown hands leadership over because this manager does not work. Its heartbeats would keep the others from electing another leader.
func (m *Manager) stepDown(ctx context.Context, reason error) {
	ctx, cancel := context.WithTimeout(ctx, handoverTimeout)
	defer cancel()
	m.cfg.Logger.Error("this leader is stuck, and steps down; restart it", "reason", reason)
	if err := m.node.Transfer(ctx); err != nil {
		m.cfg.Logger.Warn("could not hand leadership over", "err", err)
	}
}
