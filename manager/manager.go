package manager

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/time/rate"
	"google.golang.org/grpc/credentials"

	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/manual"
	"holdfast/internal/manager/docker"
	"holdfast/internal/manager/docker/dockerapi"
	"holdfast/internal/manager/engines/relay"
	"holdfast/internal/manager/engines/relay/tunnel"
	"holdfast/internal/manager/handlers/support"
	"holdfast/internal/manager/member/identity"
	"holdfast/internal/manager/member/incarnation"
	"holdfast/internal/manager/member/listen"
	"holdfast/internal/manager/member/metrics"
	"holdfast/internal/manager/member/peers"
	"holdfast/internal/manager/member/statedir"
	"holdfast/internal/manager/server/access"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/manager/server/receive"
	"holdfast/internal/manager/swarm/handback"
	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/store"
)

// Manager is one manager of a cluster. Open returns it, and Run runs it once.
type Manager struct {
	cfg     Config
	log     *support.Log // the handler of cfg.Logger
	metrics *metrics.Metrics
	audit   *access.Audit

	dir       *statedir.Dir
	identity  *identity.Identity
	listeners *listen.Listeners
	open      listen.Connections
	relays    relay.Door
	docker    *docker.Server
	member    *peers.Member
	servers   *listen.Servers // made by Run

	opened atomic.Pointer[peers.Member] // member, for the TLS handshakes that begin before it is set
	runs   atomic.Pointer[peers.Member] // member, once Run has begun

	started func() error   // stops the server that answers until Run serves
	closers []func() error // in the order in which their parts were opened
}

// Open locks the state folder, listens, joins a cluster if the folder is empty, and loads the state. Until Run is
// called, calls fail because this manager is starting. If Open fails, it releases everything. Its errors name flags of managerd, whereas
// those of Start and Launch name fields of Config.
func Open(ctx context.Context, cfg Config) (*Manager, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	log := support.NewLog(cfg.Logger.Handler())
	cfg.Logger = slog.New(log)
	m := &Manager{cfg: cfg, log: log, metrics: metrics.New(), audit: access.NewAudit(cfg.AuditLog, cfg.Logger, cfg.clock)}
	self := &peers.Self{
		Hostname: cfg.Hostname, JoinAddr: cfg.Join, Replace: cfg.Replace, Keys: ca.NewKeychain(cfg.clock), Logger: cfg.Logger, Clock: cfg.clock,
		Backups: cfg.Backups,
	}
	self.Keys.Refused = warnOfRefusals(cfg.Logger)
	steps := []func(context.Context, *peers.Self) error{m.openDir, m.listen, m.openLog, m.answerEarly, m.serveHTTP, m.openMember}
	for _, open := range steps {
		if err := open(ctx, self); err != nil {
			return nil, errors.Join(withDiskHint(err, cfg.StateDir), m.close())
		}
	}
	return m, nil
}

// withDiskHint names the next step if the disk is full, or if err is the system's error for a file
// in the state directory, and has no hint yet.
func withDiskHint(err error, stateDir string) error {
	err = withFullDiskHint(err, stateDir)
	failed, ok := errors.AsType[*fs.PathError](err)
	if !ok || errkind.Hint(err) != "" || !strings.HasPrefix(failed.Path, filepath.Clean(stateDir)) {
		return err
	}
	return (&errkind.Error{Kind: errkind.Of(err), Msg: err.Error(), Err: err}).
		WithHint("check that the disk is mounted and works, and that this user can read and write %s. "+
			"If the file is lost, see %s", display.ShellWord(failed.Path), manual.Section("A disk is damaged", "operate/runbooks.md"))
}

// withFullDiskHint names the next step if err says that the disk is full.
func withFullDiskHint(err error, stateDir string) error {
	if !errors.Is(err, syscall.ENOSPC) && !errors.Is(err, syscall.EDQUOT) {
		return err
	}

	remedy := "is full: free some space"
	if peers.LacksInodes(stateDir) {
		remedy = "has no free inodes, as df -i shows: remove some files"
	}
	return (&errkind.Error{Kind: errkind.Of(err), Msg: err.Error(), Err: err}).
		WithHint("the disk of %s %s outside of that directory, or enlarge the disk, and start the manager again",
			display.ShellWord(stateDir), remedy)
}

// warnOfRefusals returns a function that logs refused certificates. Strangers can cause those, so it logs only a few.
func warnOfRefusals(logger *slog.Logger) func(net.Addr, error) {
	few := &rate.Sometimes{First: 3, Interval: time.Minute}
	return func(peer net.Addr, reason error) {
		few.Do(func() {
			logger.Warn("refused a peer's certificate; if the certificate should be valid, check that the clocks of both machines agree",
				"peer", peer, "err", reason)
		})
	}
}

// Join makes an empty state folder that of a new member of the cluster at cfg.Join, and releases it. The member is a learner until it runs.
// A folder that has joined already stays as it is.
func Join(ctx context.Context, cfg Config) error {
	m, err := Open(ctx, cfg)
	if err != nil {
		return err
	}
	return m.close()
}

// close releases what was opened, in reverse.
func (m *Manager) close() (err error) {
	for _, release := range slices.Backward(m.closers) {
		err = errors.Join(err, release())
	}
	return err
}

func (m *Manager) onClose(release func() error) { m.closers = append(m.closers, release) }

func (m *Manager) openDir(_ context.Context, self *peers.Self) (err error) {
	if m.dir, err = statedir.Open(m.cfg.StateDir); err != nil {
		return err
	}
	m.onClose(m.dir.Close)
	if err := incarnation.CheckDisplaced(m.dir); err != nil {
		return err
	}
	if err := handback.CheckDirectory(m.dir); err != nil {
		return err
	}
	m.identity, err = identity.Load(m.dir, self)
	return err
}

// guard adds the limits for strangers to the credentials of a TCP port, and tracks its connections.
func (m *Manager) guard(creds credentials.TransportCredentials) *receive.Strangers {
	known := access.Methods()
	return &receive.Strangers{
		TransportCredentials: m.open.Track(creds), Logger: m.cfg.Logger, Limits: m.cfg.Anonymous, Limited: m.metrics.Counter(metrics.Anonymous),
		Refused: m.audit.Refused, Allowed: func(method string) bool { return known[method].Callers&call.Strangers != 0 },
	}
}

func (m *Manager) listen(_ context.Context, self *peers.Self) (err error) {
	creds := m.relays.Credentials(self.Keys.ServerAt(tunnel.Protocol, m.locate))
	if m.listeners, err = m.openListeners(m.guard(creds)); err != nil {
		return err
	}
	m.onClose(m.listeners.Close)
	addr := m.cfg.Advertise
	if addr == "" {
		addr, err = m.advertised()
	}
	self.SetAddr(addr)
	if err != nil || m.cfg.Metrics == "" {
		return err
	}
	stop, err := listen.Metrics(m.cfg.Metrics, m.metrics.Handler(), m.cfg.Logger) // a manager that starts, or is locked, answers too
	if err == nil {
		m.onClose(stop)
	}
	return err
}

// advertised returns the address of a manager that was given none. Only a manager that is about to join takes it from --join-addr, so
// that a member keeps its address.
func (m *Manager) advertised() (string, error) {
	join := m.cfg.Join
	if hasLog, err := m.dir.HasLog(join != ""); hasLog || err != nil { // openLog reports the error
		join = ""
	}
	return listen.AdvertisedIn(m.cfg.StateDir, m.listeners.Addr(), join)
}

// openLog reads the node's ID, and the data keys if there is a log. It refuses a folder without one if there is no cluster to join, since a
// new manager looks the same as one whose disk is not mounted. It also refuses to join another cluster than the folder's.
func (m *Manager) openLog(ctx context.Context, self *peers.Self) error {
	path, joins := m.cfg.StateDir, m.cfg.Join != ""
	hasLog, err := m.dir.HasLog(joins)
	other := false
	if hasLog && joins && m.cfg.Token != "" {
		other, err = m.identity.OfOtherCluster(ctx, m.cfg.Token)
	}
	switch {
	case err != nil:
		return err
	case !hasLog && !joins && m.cfg.embedded:
		return errNoEmbeddedState(m.cfg)
	case !hasLog && !joins:
		return errkind.Field("--state-dir", "%s contains no manager state", path).
			WithHint("if this manager has run before, check that its disk is mounted. "+
				"Create a new cluster with: managerd init --state-dir %s, or join one with managerd join, "+
				"or with --join-addr and --join-token", display.ShellWord(path))
	case !hasLog && m.cfg.Token == "":
		return errkind.Field("--join-token", "is required to join a cluster").WithHint("get it on a manager with: ctl cluster token manager -q")
	case other:
		return errkind.Field("--join-token", "is for a different cluster: the state directory %s belongs to cluster %s",
			path, m.dir.ClusterID()).
			WithHint("to stay in that cluster, start without --join-addr and --join-token; to join a different cluster, " +
				"use another state directory")
	}
	self.NodeID, err = m.dir.NodeID()
	if err != nil || !hasLog {
		return err
	}
	if err := m.dir.OpenVault(); err != nil || !m.dir.Vault.Locked() || m.cfg.UnlockKey == nil {
		return err
	}
	return m.dir.Vault.Unlock(m.cfg.UnlockKey)
}

// answerEarly starts the servers through which this manager is unlocked, and called back when it joins.
func (m *Manager) answerEarly(_ context.Context, self *peers.Self) (err error) {
	if m.started, err = m.listeners.Starting(self.NodeID, m.dir.ClusterID(), m.dir.Vault); err != nil {
		return err
	}
	m.onClose(m.started)
	cfg := m.cfg.Docker
	m.docker = &docker.Server{
		Addrs: cfg.Listen, Group: cfg.Group, Engine: cfg.Engine, Self: self, Vault: m.dir.Vault,
		Guard: func(creds credentials.TransportCredentials) credentials.TransportCredentials { return m.guard(creds) },
	}
	stop, err := m.docker.Serve(m.listeners.Inner, dockerapi.Config{Audit: m.audit.Record, Full: m.metrics.Counter(metrics.DockerStreams)})
	m.onClose(stop)
	return err
}

func (m *Manager) openMember(ctx context.Context, self *peers.Self) (err error) {
	if m.dir.Vault != nil {
		err = m.identity.Unlock(ctx)
	} else {
		err = m.identity.Join(ctx, m.cfg.Token)
	}
	if err != nil {
		return err
	}
	if m.member, err = peers.Open(self, m.dir.Raft(), m.cfg.MaxPending, m.metrics); err != nil {
		return err
	}
	m.onClose(m.member.Close)
	m.audit.Store = m.member.Store
	m.opened.Store(m.member)
	if err := m.storePort(); err != nil {
		return err
	}
	if needed, err := m.dir.HasOtherLogs(); err != nil || needed {
		return err
	}
	return m.dir.Vault.Prune()
}

// Counters are counters for benchmarks.
type Counters struct {
	Log   storage.Metrics
	Store store.Status
}

// Counters returns the current counters.
func (m *Manager) Counters() Counters {
	return Counters{Log: m.member.Node.LogMetrics(), Store: m.member.Store.Status()}
}
