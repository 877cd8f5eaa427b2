package docker

import (
	"context"
	"crypto/tls"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/credentials"

	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/docker/dockerapi"
	"holdfast/internal/manager/member/listen"
	"holdfast/internal/manager/member/peers"
	"holdfast/internal/manager/member/statedir"
	"holdfast/internal/manager/server/socket"
)

const (
	dockerFlag = "--listen-docker-api"
	// dockerPatience is how long a request waits for a leader. An election takes less.
	dockerPatience = 5 * time.Second
)

// Server serves Docker's API from before the manager runs, so that docker can unlock it.
type Server struct {
	Addrs         []string // see manager.Docker
	Group, Engine string
	Self          *peers.Self
	Vault         *statedir.Vault // a manager that joins gets one later, which is not locked

	// Guard adds the limits for strangers to the credentials of a TCP address, and tracks its connections.
	Guard func(credentials.TransportCredentials) credentials.TransportCredentials

	member atomic.Pointer[peers.Member] // nil until the manager runs
}

// Attach makes the server answer for a manager that runs.
func (s *Server) Attach(m *peers.Member) { s.member.Store(m) }

// Check fails if the settings do not fit together.
func (s *Server) Check() error {
	switch engine, local := strings.CutPrefix(s.Engine, "unix://"); {
	case s.Engine != "" && (!local || engine == ""):
		return errkind.Field("--docker-engine", "%q is not unix://PATH", s.Engine)
	case len(s.Addrs) == 0 && s.Engine+s.Group != "":
		return errkind.Field(dockerFlag, "is required for --docker-engine and --docker-api-group")
	}
	return nil
}

// Serve listens, and serves through inner until stop is called. It sets the fields of cfg that concern the manager and the engine. stop
// must be called after an error, too.
func (s *Server) Serve(inner socket.Inner, cfg dockerapi.Config) (stop func() error, err error) {
	stop = func() error { return nil }
	if err := s.Check(); err != nil || len(s.Addrs) == 0 {
		return stop, err
	}
	engine := strings.TrimPrefix(s.Engine, "unix://")
	c, err := client.New(client.Options{Endpoints: []string{"unix:///this-manager"}, Dial: inner.Connect, RetryFor: dockerPatience})
	if err != nil {
		return stop, err
	}
	cfg.Client, cfg.State, cfg.Unlock, cfg.Engine, cfg.Logger = c, s.state, s.Vault.Unlock, engine, s.Self.Logger
	cfg.Outdated = s.outdated
	server := dockerapi.New(cfg)
	ctx, cancel := context.WithCancel(context.Background())
	var serving sync.WaitGroup
	stop = func() error {
		cancel()
		serving.Wait()
		return c.Close()
	}
	users := listen.Users{
		Flag: dockerFlag, Group: s.Group, Guard: s.Guard,
		TLS: func(hello *tls.ClientHelloInfo) (*tls.Config, error) { return s.member.Load().TLSForUsers(hello) },
	}
	for _, addr := range s.Addrs {
		l, err := users.Listen(addr)
		if err != nil {
			return stop, err
		}
		cfg.Logger.Info("serving the Docker API", "addr", addr)
		serving.Go(func() {
			if err := server.Serve(ctx, l); err != nil {
				cfg.Logger.Error("stopped serving the Docker API", "addr", addr, "err", err)
			}
		})
		if sameFile(strings.TrimPrefix(addr, "unix://"), engine) {
			return stop, errkind.Field("--docker-engine", "is this manager's own socket").
				WithHint("give the engine and the manager different sockets")
		}
	}
	return stop, nil
}

func sameFile(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(first, second)
}

func (s *Server) outdated(who ca.Identity, p ca.Proof) error {
	return s.member.Load().CheckProof(who, p) // there is a member, since there was a handshake
}

func (s *Server) state() dockerapi.State {
	state := dockerapi.State{NodeID: s.Self.NodeID, Addr: s.Self.Addr(), Locked: s.Vault.Locked()}
	if m := s.member.Load(); m != nil && m.Loaded() {
		state.Serves, state.ClusterID, state.HasLeader = true, m.ClusterID, m.HasLeader()
		if !state.HasLeader {
			state.CurrentAt = currentAt(m)
		}
	}
	return state
}

// currentAt returns when a manager has lost its leader. If it has had none since it started, only its last change is known to be current.
func currentAt(m *peers.Member) time.Time {
	if lost, ok := m.Node.LeaderLostAt(); ok {
		return lost
	}
	return m.Store.Status().At
}
