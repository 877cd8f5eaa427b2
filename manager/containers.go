package manager

import (
	"context"
	"strings"

	"google.golang.org/grpc"

	"holdfast/api/holdfast"
	"holdfast/internal/manager/engines/containerapi"
	"holdfast/internal/manager/engines/localvolumes"
	"holdfast/internal/manager/engines/relay"
	"holdfast/internal/manager/engines/relay/embedded"
	"holdfast/internal/manager/member/metrics"
	"holdfast/internal/manager/orchestrator"
)

// serveContainers makes the servers for exec, cp, top and stats, and for local volumes.
func (m *Manager) serveContainers(s *services) {
	member, sessions := m.member, s.workers.Dispatcher
	s.relays = relay.NewPool(relay.Config{
		Door: &m.relays, Assign: sessions.Assign, Root: member.Store.Root, ClusterID: member.ClusterID, Addr: member.Addr,
		HostOf: func(ctx context.Context, nodeID string) (holdfast.RelaysClient, error) {
			return s.exec.HostOf(ctx, nodeID)
		},
		Program: embedded.Program, Count: m.metrics.Relays, Full: m.metrics.Counter(metrics.Relays),
	})
	volumes := localvolumes.New(localvolumes.Config{
		Root: member.Store.Root, Read: member.Reader().Read, Relays: s.relays, Change: s.changeCopies,
	})
	s.exec = containerapi.New(containerapi.Config{
		Root: member.Store.Root, Read: member.Reader().Read, ClusterID: member.ClusterID, NodeID: member.NodeID, Follows: s.mode.follows,
		HasSession: sessions.HasSession, LocalEngine: strings.TrimPrefix(m.cfg.Docker.Engine, "unix://"),
		Connect: func(addr string) (grpc.ClientConnInterface, error) { return member.Proxy.ConnTo(addr) },
		Audit:   m.audit.Record, Full: m.metrics.Counter(metrics.ContainerStreams), Carried: m.metrics.Carried,
		Relays: s.relays, Volumes: volumes.Serve,
	})
}

// changeCopies has the leader change the records of local volumes.
func (s *services) changeCopies(ctx context.Context, c *holdfast.CopiesChange) (*holdfast.MovePlan, error) {
	if s.calls.Leads() {
		ctx, cancel := s.member.Node.WithLeader(ctx)
		defer cancel()
		return (&orchestrator.Server{Store: s.mode.writes}).ChangeCopies(ctx, c)
	}
	plan := &holdfast.MovePlan{}
	return plan, s.member.Proxy.Call(ctx, holdfast.Copies_ChangeCopies_FullMethodName, c, plan)
}
