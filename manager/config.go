package manager

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"time"

	"holdfast/errkind"
	"holdfast/internal/manager/docker"
	"holdfast/internal/manager/member/listen"
	"holdfast/internal/manager/server/receive"
	"holdfast/manager/backup"
)

// Config configures a manager. StateDir, Control and Remote are required; Start has defaults for the last two.
type Config struct {
	StateDir  string
	Control   string       // path of the unix socket for operators
	Remote    string       // HOST:PORT to listen on for managers, workers and remote clients
	Advertise string       // HOST:PORT at which others reach this manager; default: Remote, or the address of the default route
	Gossip    string       // HOST:PORT to listen on for the gossip of Docker Engines, see gossip.Config; default: take no part
	Metrics   string       // HOST:PORT to listen on for Prometheus and health checks, without TLS; default: none
	Join      string       // HOST:PORT of a member of the cluster to join; used if the state folder is empty
	Token     string       // join token
	Replace   string       // hostname or node ID of a lost manager whose place this one takes when it joins
	Hostname  string       // default: the machine's hostname
	Logger    *slog.Logger // default: slog.Default()

	// NoNewCluster forbids Start and Launch to found a cluster, so that a member which has lost its state directory does not found a second
	// one. Without state and without Join, they then fail with errkind.NotFound. Found the cluster once, with Init.
	NoNewCluster bool

	Docker Docker
	HTTP   HTTP

	// PluginEngine is the unix://PATH of the Docker Engine on this machine whose secret drivers and CSI controllers the managers call.
	// Without it, this manager uses only the plugins of the other managers.
	PluginEngine string

	// Follow is set if the cluster follows a Docker swarm.
	Follow bool

	// UnlockKey opens the state folder if that is locked. Without it, the manager asks the others, and waits for a person.
	UnlockKey []byte

	// Backups makes backups again and again, if it is not nil. It needs no Write, Clock and Logger.
	Backups *backup.Schedule

	// IfHandedBack is the error with which Run fails if the cluster was handed back to Docker before this start. If it is nil, the manager
	// serves the cluster's history.
	IfHandedBack error

	// AuditLog gets a line of JSON for each write and each refusal: see docs/reference/access.md. It may be nil.
	AuditLog io.Writer

	// MaxPending is the maximum number of writes that wait for their outcome; 0 means the store's default.
	MaxPending int
	// Anonymous limits remote connections without a certificate. Nodes and people with one are not limited.
	Anonymous receive.StrangerLimits
	// Ready is called once, when there is a leader and this manager has caught up with it. It may be nil.
	Ready func(Ready)

	embedded bool             // Start or Launch runs it
	clock    func() time.Time // default: time.Now
}

// Docker says where a manager serves Docker's API.
type Docker struct {
	Listen []string // unix://PATH, or tcp://HOST:PORT with TLS; default: nowhere
	Group  string   // name or ID of the group that may use the sockets; default: that of this process
	Engine string   // unix://PATH of a Docker Engine, which answers what is not about the swarm; default: none
}

// Check fails if the settings do not fit together. A manager checks that when it starts.
func (d Docker) Check() error {
	return (&docker.Server{Addrs: d.Listen, Group: d.Group, Engine: d.Engine}).Check()
}

// HTTP says where a manager serves resources as plain JSON.
type HTTP struct {
	Listen []string // unix://PATH, or tcp://HOST:PORT with TLS; default: nowhere
	Group  string   // name or ID of the group that may use the sockets; default: that of this process
}

// Ready describes where a manager serves.
type Ready struct {
	NodeID  string
	Control string
	Remote  string
}

// String returns the line that managerd prints when it is ready.
func (r Ready) String() string {
	return fmt.Sprintf("managerd: ready node=%s control=unix://%s remote=%s", r.NodeID, r.Control, r.Remote)
}

func (c *Config) check() error {
	for _, f := range []struct{ flag, value string }{
		{"--state-dir", c.StateDir},
		{"--listen-control-api", c.Control},
		{"--listen-remote-api", c.Remote},
	} {
		if f.value == "" {
			return errkind.Field(f.flag, "is required")
		}
	}
	if err := listen.CheckAddress("--listen-remote-api", c.Remote); err != nil {
		return err
	}
	if c.Advertise != "" {
		if err := listen.CheckAddress("--advertise-remote-api", c.Advertise); err != nil {
			return err
		}
	}
	if c.PluginEngine != "" && c.PluginEngine != c.Docker.Engine && !strings.HasPrefix(c.PluginEngine, "unix://") {
		return errkind.Field("--plugin-engine", "%q is not unix://PATH", c.PluginEngine)
	}
	if c.HTTP.Group != "" && len(c.HTTP.Listen) == 0 {
		return errkind.Field(httpFlag, "is required for --http-api-group")
	}
	if c.Hostname == "" {
		name, err := os.Hostname()
		if err != nil {
			return errkind.Field("--hostname", "is required, since the machine's hostname is unknown: %v", err)
		}
		c.Hostname = name
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	if c.Ready == nil {
		c.Ready = func(Ready) {}
	}
	if c.clock == nil {
		c.clock = systemClock(c.StateDir)
	}
	return nil
}
