package manager

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/netutil"

	"holdfast/ca"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/manager/dockerapi"
	"holdfast/manager/metrics"
	"holdfast/manager/socket"
)

// Docker says where a manager serves Docker's API.
type Docker struct {
	Listen []string // unix://PATH, or tcp://HOST:PORT with TLS; default: nowhere
	Group  string   // name or ID of the group that may use the sockets; default: that of this process
	Engine string   // unix://PATH of a Docker Engine, which answers what is not about the swarm; default: none
}

const (
	dockerFlag = "--listen-docker-api"
	// maxDockerConnections is the number of connections to one TCP address. More wait, so that strangers cannot take this manager's file descriptors.
	maxDockerConnections = 1024
	// dockerPatience is how long a request waits for a leader. An election takes less.
	dockerPatience = 5 * time.Second
)

// serveDocker serves Docker's API from now until close, so that docker can unlock this manager.
func (m *Manager) serveDocker() error {
	cfg := m.cfg.Docker
	engine, local := strings.CutPrefix(cfg.Engine, "unix://")
	switch {
	case cfg.Engine != "" && (!local || engine == ""):
		return errkind.Field("--docker-engine", "%q is not unix://PATH", cfg.Engine)
	case len(cfg.Listen) == 0 && cfg.Engine+cfg.Group != "":
		return errkind.Field(dockerFlag, "is required for --docker-engine and --docker-api-group")
	case len(cfg.Listen) == 0:
		return nil
	}
	c, err := client.New(client.Options{Endpoints: []string{"unix:///this-manager"}, Dial: m.inner.Connect, RetryFor: dockerPatience})
	if err != nil {
		return err
	}
	keys := m.vault // a manager that joins gets one later, which is not locked
	s := dockerapi.New(dockerapi.Config{
		Client: c, State: func() dockerapi.State { return m.dockerState(keys) }, Unlock: keys.unlock, Engine: engine,
		Audit: m.audit, Full: m.metrics.Counter(metrics.DockerStreams), Logger: m.cfg.Logger,
	})
	ctx, cancel := context.WithCancel(context.Background())
	var serving sync.WaitGroup
	m.stopDocker = func() error {
		cancel()
		serving.Wait()
		return c.Close()
	}
	for _, addr := range cfg.Listen {
		l, err := m.listenDocker(addr)
		if err != nil {
			return err
		}
		m.cfg.Logger.Info("serves Docker's API", "addr", addr)
		serving.Go(func() {
			if err := s.Serve(ctx, l); err != nil {
				m.cfg.Logger.Error("Docker's API is no longer served", "addr", addr, "err", err)
			}
		})
		if sameFile(strings.TrimPrefix(addr, "unix://"), engine) {
			return errkind.Field("--docker-engine", "is this manager's own socket").WithHint("give the engine and the manager different sockets")
		}
	}
	return nil
}

func sameFile(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(first, second)
}

func (m *Manager) listenDocker(addr string) (net.Listener, error) {
	switch scheme, place, _ := strings.Cut(addr, "://"); {
	case scheme == "unix" && place != "":
		return socket.ListenShared(dockerFlag, place, m.cfg.Docker.Group)
	case scheme == "tcp" && place != "":
		l, err := net.Listen("tcp", place)
		if err != nil {
			return nil, errkind.Field(dockerFlag, "%v", err)
		}
		return tls.NewListener(netutil.LimitListener(l, maxDockerConnections), &tls.Config{GetConfigForClient: m.dockerTLS}), nil
	}
	return nil, errkind.Field(dockerFlag, "%q is neither unix://PATH nor tcp://HOST:PORT", addr)
}

// dockerTLS signs a certificate for the name by which a client calls. Only managers have the authority's key, so that proves what the client has to know,
// and nobody has to list names in advance.
func (m *Manager) dockerTLS(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	if !m.loaded() {
		return nil, errors.New("this manager is starting")
	}
	local, _, err := net.SplitHostPort(hello.Conn.LocalAddr().String())
	if err != nil {
		return nil, err
	}
	advertised, _, err := net.SplitHostPort(m.addr())
	if err != nil {
		return nil, err
	}
	root := m.cluster().RootCA
	return (&ca.Root{Certificate: root.CACert, Key: root.CAKey}).Serving(m.cfg.clock(), hello.ServerName, local, advertised)
}

// loaded reports whether this manager runs, and has the cluster's state.
func (m *Manager) loaded() bool { return m.running.Load() && m.cluster() != nil }

func (m *Manager) dockerState(keys *vault) dockerapi.State {
	s := dockerapi.State{NodeID: m.nodeID, Addr: m.addr(), Locked: keys.locked(), Serves: m.loaded()}
	if s.Serves {
		s.ClusterID, s.HasLeader = m.node.Identity().ClusterID, m.node.Leader() != 0
	}
	return s
}
