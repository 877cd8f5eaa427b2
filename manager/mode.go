package manager

import (
	"context"
	"errors"
	"net"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/manager/engines/plugins"
	"holdfast/internal/manager/handlers/caapi"
	"holdfast/internal/manager/handlers/objectapi"
	"holdfast/internal/manager/handlers/stackapi"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/leader/journal"
	"holdfast/internal/manager/member/peers"
	"holdfast/internal/manager/member/statedir"
	"holdfast/internal/manager/orchestrator"
	"holdfast/internal/manager/orchestrator/volumes"
	"holdfast/internal/manager/swarm/handback"
	"holdfast/internal/manager/swarm/mirror"
	"holdfast/internal/manager/upgrade"
	"holdfast/internal/model/clusterstate"
	"holdfast/manager/controlapi"
	"holdfast/manager/state/store"
)

// mode is what differs between an ordinary manager and one that follows a Docker swarm. It is chosen once, from the configuration.
type mode struct {
	follows  bool
	writes   writeStore
	status   func() *holdfast.Following
	follower component       // nil if there is none
	hasState <-chan struct{} // of the follower

	member    *peers.Member
	stateDir  string
	confirmed atomic.Bool
}

// writeStore is the store as the services use it.
type writeStore interface {
	controlapi.Store
	objectapi.Store
	stackapi.Store
	caapi.Store
}

func (m *Manager) chooseMode() *mode {
	chosen := &mode{member: m.member, stateDir: m.cfg.StateDir, writes: m.member.Store, status: func() *holdfast.Following { return nil }}
	if m.cfg.Follow {
		f := mirror.NewFollower(m.member, statedir.Swarm(m.cfg.StateDir))
		chosen.follows, chosen.writes, chosen.status, chosen.follower = true, f.Store, f.Status, f.Run
		chosen.hasState = f.HasState()
	}
	return chosen
}

// fits reports whether the state is of a cluster in this mode. Nothing is written until that is known.
func (m *mode) fits() bool {
	if m.confirmed.Load() {
		return true
	}
	c := store.Clusters.Get(m.member.Store.Root(), m.member.ClusterID)
	if c == nil || m.follows != (c.Follows != "") {
		return false
	}
	m.confirmed.Store(true)
	return true
}

// run stops a manager whose state is of the other mode, and else runs the follower.
func (m *mode) run(ctx context.Context) error {
	switch {
	case m.member.Node.WaitFor(ctx, m.member.Loaded) != nil:
		return nil
	case !m.fits() && m.follows:
		return errkind.Field("--state-dir", "%s is not a follower's state directory", m.stateDir).WithHint("use another state directory")
	case !m.fits():
		return errkind.Field("--state-dir", "%s is the state directory of a follower of a Docker swarm", m.stateDir).
			WithHint("start the follower with: managerd follow --state-dir %s", display.ShellWord(m.stateDir))
	case m.follows:
		return m.follower(ctx)
	}
	return nil
}

// lead runs the leader's tasks whenever this manager leads and the cluster is not handed back, until ctx ends.
func (s *services) lead(ctx context.Context) error {
	for s.leading.Acquire(ctx, 1) == nil {
		err := s.leadUntilHandBack(ctx)
		s.leading.Release(1)
		isAborted := func() bool { return !clusterstate.IsHandedBack(s.member.Cluster()) }
		if err != nil || s.member.Node.WaitForCluster(ctx, isAborted) != nil || ctx.Err() != nil {
			return err
		}
		s.member.Logger.Warn("the hand-back was aborted; this manager accepts writes again")
	}
	return nil
}

func (s *services) leadUntilHandBack(ctx context.Context) error {
	defer s.feeder.Wait()
	defer s.driverCalls.Wait() // they end with the term in which they began
	group, ctx := errgroup.WithContext(ctx)
	leading, stop := context.WithCancel(ctx)
	group.Go(func() error {
		if err := s.leadUntilUpgraded(leading); err != nil {
			return err
		}
		return s.member.Lead(leading, s.leaderTasks)
	})
	if s.member.Node.WaitForCluster(ctx, func() bool { return clusterstate.IsHandedBack(s.member.Cluster()) }) == nil {
		s.member.Logger.Warn("the cluster was handed back to Docker; this manager now serves only the cluster's history")
	}
	stop()
	return group.Wait()
}

// leadUntilUpgraded returns once this build can run the cluster's format, or ctx has ended. Until then, the leader runs only the upgrade.
func (s *services) leadUntilUpgraded(ctx context.Context) error {
	m := s.member
	isUpgraded := func() bool { return !upgrade.IsAwaited(m.Cluster()) }
	if m.Node.WaitFor(ctx, m.Loaded) != nil || isUpgraded() {
		return nil //nolint:nilerr // this manager stops
	}

	var group errgroup.Group
	waiting, stop := context.WithCancel(ctx)
	group.Go(func() error {
		return m.Lead(waiting, func() []leader.Task {
			if s.mode.follows || !s.mode.fits() { // the nodes are the swarm's
				return []leader.Task{s.upgradeTask()}
			}
			return []leader.Task{s.upgradeTask(), leader.Dismissals{Nodes: leader.Nodes{Raft: m.Node, Store: m.Store}}}
		})
	})
	m.Node.WaitForCluster(ctx, isUpgraded) //nolint:errcheck,gosec // it fails only if this manager stops
	stop()
	return group.Wait()
}

func (s *services) upgradeTask() leader.Task {
	m := s.member
	m.KeepsLeadership.Store(false) // each term finds that out anew
	return &upgrade.Task{
		Raft: m.Node, Store: m.Store, ClusterID: m.ClusterID, Reads: m.FormatOf, Logger: m.Logger, KeepsLeadership: &m.KeepsLeadership,
	}
}

// describeMigration returns the state of a hand-back, and the manager engines that should take a feed and do not.
func (s *services) describeMigration() (handBack string, unfed []string) {
	c := s.member.Cluster()
	if !clusterstate.IsHandedBack(c) && !s.mode.follows {
		unfed = s.feeder.Unfed()
	}
	return string(handback.StateOf(c)), unfed
}

// confirmLead fails unless this manager leads with a quorum, and no other incarnation is in its way.
func (s *services) confirmLead(ctx context.Context) error {
	if err := s.member.Node.ReadIndex(ctx); err != nil || s.calls.Leads() {
		return err
	}
	return errkind.New(errkind.NoLeader, "this manager is not the leader")
}

// dialCSI connects to the controller of a CSI driver. A trial copy has the volumes of the real cluster, and must not detach or delete them.
func (s *services) dialCSI(ctx context.Context, name string, c plugins.Capability) (net.Conn, error) {
	if s.member.Cluster().GetRefounding().GetTrial() {
		return nil, errors.New("this cluster is a trial copy, which calls no CSI driver")
	}
	return s.plugins.Dial(ctx, name, c)
}

// leaderTasks returns the tasks for one term.
func (s *services) leaderTasks() []leader.Task {
	m, distrusts := s.member, s.member.Clocks.Distrusts
	always := []leader.Task{
		leader.History{Store: m.Store, ClusterID: m.ClusterID, Clock: m.Clock, Distrusts: distrusts},
		s.upgradeTask(),
		&stackapi.Recorder{Store: m.Store, Clock: m.Clock},
	}
	if s.mode.follows || !s.mode.fits() { // the swarm's managers do the rest
		return always
	}
	if s.handsBack {
		return []leader.Task{leader.Nodes{Raft: m.Node, Store: m.Store}, s.feeder}
	}
	if m.Clocks.Assessment().Difference == 0 { // otherwise it is this manager's clock that is wrong, and not the stored times
		always = append(always, &orchestrator.FutureTimes{Store: m.Store, Clock: m.Clock, Doubts: m.Clocks.Doubts})
	}
	controls := func(t leader.Task) leader.Task {
		return leader.While(func() bool { return m.Cluster().GetSpec().Controllers }, t)
	}
	return append(always,
		leader.Nodes{Raft: m.Node, Store: m.Store},
		&journal.Journal{Raft: m.Node, Store: m.Store, Logger: m.Logger},
		leader.Rotation{Store: m.Store, ClusterID: m.ClusterID, Managers: m},
		leader.EngineKeys{Store: m.Store, ClusterID: m.ClusterID, Clock: m.Clock},
		s.workers.Leader,
		s.feeder,
		s.handBack,
		s.expiry,
		&leader.Deletions{Store: m.Store},
		orchestrator.Holds{Store: m.Store, Clock: m.Clock},
		controls(&orchestrator.Services{
			Store: m.Store, ClusterID: m.ClusterID, Clock: m.Clock, Distrusts: distrusts, Confirmed: s.workers.Confirmed,
		}),
		controls(&orchestrator.Scheduler{Store: m.Store, ClusterID: m.ClusterID, Clock: m.Clock}),
		controls(&orchestrator.Networks{Store: m.Store, ClusterID: m.ClusterID}),
		&volumes.Controller{
			Store: m.Store, Driver: plugins.CSI{Dial: s.dialCSI}, Clock: m.Clock, Logger: m.Logger, Confirm: s.confirmLead,
			ConnectedFor: s.workers.ConnectedFor, Go: s.driverCalls.Go,
		},
		controls(&stackapi.Outcomes{Stacks: s.stacks, Store: m.Store, Clock: m.Clock, Confirmed: s.workers.Confirmed}),
	)
}
