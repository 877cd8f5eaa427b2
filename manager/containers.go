package manager

import (
	"strings"

	"google.golang.org/grpc"

	"holdfast/manager/internal/engines/containerapi"
	"holdfast/manager/internal/engines/relay"
	"holdfast/manager/internal/engines/relay/embedded"
	"holdfast/manager/metrics"
)

// containers returns the server for exec, cp, top and stats.
func (m *Manager) containers(s *services) *containerapi.Server {
	member, sessions := m.member, s.workers.Dispatcher
	return containerapi.New(containerapi.Config{
		Root: member.Store.Root, Read: member.Reader().Read, ClusterID: member.ClusterID, NodeID: member.NodeID, Follows: s.mode.follows,
		HasSession: sessions.HasSession, LocalEngine: strings.TrimPrefix(m.cfg.Docker.Engine, "unix://"),
		Connect: func(addr string) (grpc.ClientConnInterface, error) { return member.Proxy.ConnTo(addr) },
		Audit:   m.audit.Record, Full: m.metrics.Counter(metrics.ContainerStreams), Carried: m.metrics.Carried,
		Relays: relay.NewPool(relay.Config{
			Door: &m.relays, Assign: sessions.Assign, Root: member.Store.Root, ClusterID: member.ClusterID, Addr: member.Addr,
			Program: embedded.Program, Count: m.metrics.Relays, Full: m.metrics.Counter(metrics.Relays),
		}),
	})
}
