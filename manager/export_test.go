package manager

import (
	"time"

	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/internal/ca"
	"holdfast/internal/manager/auth/certificates"
	"holdfast/internal/manager/server/access"
	"holdfast/internal/manager/server/call"
	"holdfast/manager/state/store"
)

// Services returns the gRPC servers of a running manager.
func (m *Manager) Services() []*grpc.Server {
	return []*grpc.Server{m.servers.Control, m.servers.Remote}
}

// Methods returns the methods that are not denied.
func Methods() map[string]call.Method { return access.Methods() }

// Issue returns a certificate of this manager's cluster.
func (m *Manager) Issue(name string, role ca.Role) (ca.Bundle, error) {
	return m.issueAt(name, role, m.cfg.clock())
}

// IssueExpired makes a certificate that has expired.
func (m *Manager) IssueExpired(name string, role ca.Role) (ca.Bundle, error) {
	return m.issueAt(name, role, m.cfg.clock().AddDate(-1, 0, 0))
}

func (m *Manager) issueAt(name string, role ca.Role, now time.Time) (ca.Bundle, error) {
	c := store.Clusters.Get(m.member.Store.Root(), m.member.ClusterID)
	key, request, err := ca.NewRequest()
	if err != nil {
		return ca.Bundle{}, err
	}
	chain, err := certificates.SignNode(c, request, ca.Identity{Name: name, Role: role, Cluster: c.ID}, now)
	return ca.Bundle{Chain: chain, Key: key, Roots: c.RootCA.CACert}, err
}

// WithClock returns a configuration with a clock.
func WithClock(cfg Config, clock func() time.Time) Config {
	cfg.clock = clock
	return cfg
}

// Close closes a manager that was opened but never run.
func (m *Manager) Close() error { return m.close() }

// TakeSnapshot starts a snapshot.
func (m *Manager) TakeSnapshot() { m.member.Node.TakeSnapshot() }

// Cluster returns the cluster object with its secrets.
func (m *Manager) Cluster() *api.Cluster { return m.member.Cluster() }

// NamingFields is namingFields.
func NamingFields(err error) error { return namingFields(err) }

// Root returns the manager's state.
func (m *Manager) Root() store.ReadTx { return m.member.Store.Root() }
