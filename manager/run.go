package manager

import (
	"context"
	"errors"
	"fmt"
	"runtime/pprof"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/internal/manager/docker/managerengine"
	"holdfast/internal/manager/engines"
	"holdfast/internal/manager/engines/plugins"
	"holdfast/internal/manager/handlers/support"
	"holdfast/internal/manager/member/identity"
	"holdfast/internal/manager/member/incarnation"
	"holdfast/internal/manager/member/peers"
	"holdfast/internal/manager/swarm/handback"
	"holdfast/internal/model/clusterstate"
	"holdfast/manager/state/store"
)

// component is a part of a manager that runs until its context ends, or until it has nothing left to do. An error stops the manager.
type component func(context.Context) error

// Run serves until ctx ends. Then it hands leadership over, lets the calls in progress finish, and stops. It returns
// an error if the manager cannot continue: raft.ErrRemoved, a fault of the disk or the store, or a failed listener.
func (m *Manager) Run(ctx context.Context) (err error) {
	defer func() { err = errors.Join(withFullDiskHint(err, m.cfg.StateDir), m.close()) }()
	components, err := m.build()
	if err == nil {
		err = m.started()
	}
	if err != nil {
		return err
	}
	group, groupCtx := errgroup.WithContext(ctx)
	nodeCtx, stopNode := context.WithCancel(context.WithoutCancel(ctx)) // raft runs until leadership is handed over
	defer stopNode()
	var raftErr error
	group.Go(func() error {
		raftErr = m.member.Node.Run(nodeCtx)
		if raftErr == nil && groupCtx.Err() == nil {
			raftErr = errors.New("raft stopped unexpectedly")
		}
		return raftErr
	})
	m.docker.Attach(m.member)
	m.runs.Store(m.member)
	for name, run := range components {
		group.Go(func() error {
			pprof.SetGoroutineLabels(pprof.WithLabels(groupCtx, pprof.Labels("component", name))) // for the profiles of a support bundle
			return run(groupCtx)
		})
	}
	<-groupCtx.Done()
	m.stop()
	stopNode()
	err = group.Wait()
	if raftErr != nil { // others may have noticed first that raft has stopped, and do not know why
		err = raftErr
	}
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// build makes the components of a manager that runs, by their names.
func (m *Manager) build() (map[string]component, error) {
	member := m.member
	dialer := &plugins.Dialer{
		Engine: strings.TrimPrefix(m.cfg.PluginEngine, "unix://"), Peers: member.Peers,
		Connect: func(addr string) (grpc.ClientConnInterface, error) { return member.Proxy.ConnTo(addr) },
	}
	serving, err := engines.NewWorkers(member, m.cfg.Gossip, m.metrics.Started, plugins.NewSecrets(dialer.Dial).Get)
	if err != nil {
		return nil, err
	}
	s := &services{member: member, mode: m.chooseMode(), workers: serving, guard: incarnation.NewGuard(member, m.dir)}
	s.handsBack, s.leading, s.plugins = m.dir.IsStandIn(), semaphore.NewWeighted(1), dialer
	s.handBack = &handback.Server{
		Store: member.Store, ClusterID: member.ClusterID, RaftID: member.RaftID, Keys: member.Keys, Logger: member.Logger, Leading: s.leading,
	}
	keeper := &identity.Keeper{Identity: m.identity, Member: member, Alone: s.mode.follows}
	s.keeper = keeper
	s.feeder = &managerengine.Feeder{
		Store: member.Store, ClusterID: member.ClusterID, RaftID: member.RaftID, Keys: member.Keys, Metrics: m.metrics, Logger: member.Logger,
		Confirm: s.confirmLead, DockerLeads: s.handBack.DockerLeads, StandsIn: s.handsBack,
	}
	if s.handsBack {
		s.handBack.HasSession = serving.Dispatcher.HasSession
	} else {
		s.handBack.Unfed = s.feeder.Unfed
	}
	s.support = support.New(support.Config{
		RaftID: member.RaftID, Log: m.log, Store: member.Store, Metrics: m.metrics, WaitFor: member.Node.WaitFor,
		Connect: func(raftID uint64) (grpc.ClientConnInterface, error) {
			return member.Proxy.ConnTo(member.Transport.Addr(raftID))
		},
	})
	if err := m.serve(s); err != nil {
		return nil, err
	}
	return map[string]component{
		"servers":      m.servers.Run,
		"ready":        func(ctx context.Context) error { return m.ready(ctx, s.guard.Settled(), s.mode.hasState) },
		"handed back":  m.checkOwnLog,
		"incarnation":  s.guard.Run,
		"unlock key":   keeper.ConfirmShown,
		"announce":     member.Announce,
		"locate":       member.Locate,
		"address":      m.followAddress,
		"connections":  func(ctx context.Context) error { return member.Evict(ctx, m.open.Sweep) },
		"monitor":      member.Monitor,
		"clock":        member.WatchClock,
		"rest":         member.FreeAtRest,
		"state hashes": member.CompareHashes,
		"certificate":  keeper.KeepCertificate,
		"authority":    keeper.FollowAuthority,
		"autolock":     keeper.KeepLocked,
		"dispatcher":   serving.Dispatcher.Run,
		"gossip":       serving.Gossip,
		"trace":        s.support.Trace,
		"backups":      m.makeBackups,
		"repair":       m.repairFiles,
		"rotations":    m.noteRotations,
		"refounding":   m.noteRefounding,
		"mode":         s.mode.run,
		"leader":       s.lead,
		"guard":        func(ctx context.Context) error { return m.metrics.Guard(ctx, member.StepDown) },
	}, nil
}

// stop hands leadership over, and lets the calls in progress finish.
func (m *Manager) stop() {
	ctx, cancel := context.WithTimeout(context.Background(), peers.HandoverTimeout)
	defer cancel()
	if m.member.Node.Leading() && len(m.member.Store.Applied().Peers) > 1 {
		m.member.HandOver(ctx)
	}
	m.servers.Stop(ctx)
	m.member.Transport.Stop()
}

// ready calls Config.Ready once this manager has caught up with a leader, and all conditions that are not nil are closed.
func (m *Manager) ready(ctx context.Context, conditions ...<-chan struct{}) error {
	switch err := m.member.WaitReady(ctx); {
	case ctx.Err() != nil:
		return nil
	case err != nil:
		return fmt.Errorf("waiting for a leader: %w", err)
	}
	for _, met := range conditions {
		if met == nil {
			continue
		}
		select {
		case <-met:
		case <-ctx.Done():
			return nil
		}
	}
	if err := m.checkHandedBack(); err != nil { // it may have learned that only from the leader
		return err
	}
	m.cfg.Ready(m.whereServes())
	return nil
}

func (m *Manager) whereServes() Ready {
	return Ready{NodeID: m.member.NodeID, Control: m.cfg.Control, Remote: m.member.Addr()}
}

// checkOwnLog fails if this manager's own log ends with a hand-back that Config refuses. It needs no leader, since the other managers are
// usually stopped for good by then.
func (m *Manager) checkOwnLog(ctx context.Context) error {
	if m.member.Node.WaitFor(ctx, m.member.Node.Replayed) != nil {
		return nil //nolint:nilerr // this manager stops
	}
	return m.checkHandedBack()
}

func (m *Manager) checkHandedBack() error {
	if clusterstate.IsHandedBack(m.member.Cluster()) {
		return m.cfg.IfHandedBack
	}
	return nil
}

// makeBackups makes backups of what this manager has, until ctx ends.
func (m *Manager) makeBackups(ctx context.Context) error {
	s := m.cfg.Backups
	if s == nil {
		return nil
	}
	s.Clock, s.Logger, s.Write = m.cfg.clock, m.cfg.Logger, m.sparing(s.Dir, backupSender(m.member).Save)
	if err := m.member.Node.WaitFor(ctx, m.member.Node.Replayed); err != nil { // until then, this is an older state
		return nil //nolint:nilerr // this manager stops
	}
	return s.Run(ctx)
}

// noteRefounding asks for a new backup after a restore or a forced new cluster, since the newest one may be of the history that was given
// up. It waits, because a manager that joins has no cluster object yet. A trial copy leaves the real cluster's backup the newest.
func (m *Manager) noteRefounding(ctx context.Context) error {
	how := func() *api.Refounding { return m.member.Cluster().GetRefounding() }
	if m.cfg.Backups != nil && m.member.Node.WaitForCluster(ctx, func() bool { return how() != nil && !how().Trial }) == nil {
		m.cfg.Backups.Outdate(store.Time(how().GetAt()))
	}
	return nil
}

// noteRotations asks for a new backup whenever the authority was replaced, until ctx ends. Engines do not trust a cluster that is restored
// from an earlier one.
func (m *Manager) noteRotations(ctx context.Context) error {
	began, seen := m.cfg.clock(), time.Time{}
	rotatedAt := func() time.Time { return store.Time(m.member.Cluster().GetRootCA().RotatedAt) }
	for m.member.Node.WaitForCluster(ctx, func() bool { return rotatedAt().After(seen) }) == nil {
		seen = rotatedAt()
		if seen.After(began) {
			m.cfg.Logger.Warn("the root CA was rotated: engines will not trust a cluster restored from an earlier backup, " +
				"so save a new backup")
		}
		if m.cfg.Backups != nil {
			m.cfg.Backups.Outdate(seen)
		}
	}
	return nil
}
