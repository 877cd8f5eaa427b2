package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/errkind"
	"holdfast/internal/cli/commandline"
	"holdfast/internal/cli/duration"
	"holdfast/internal/host/settings"
	"holdfast/internal/host/version"
	"holdfast/internal/manager/server/receive"
	"holdfast/internal/model/backupfile"
	"holdfast/manager"
	"holdfast/manager/backup"
	"holdfast/manager/state/raft"
)

// Defaults of flags that several commands have in common.
const (
	defaultStateDir = "/var/lib/holdfast"
	defaultRemote   = ":2377" // Docker Engines assume the port
	defaultGossip   = ":7946" // Docker Engines know no other port
	defaultEngine   = "unix:///var/run/docker.sock"
	noGossip        = settings.NoGossip
)

const controlFlagName = "listen-control-api"

// options are the flags of a manager.
type options struct {
	stateDir, control              string
	remote, advertise, gossip      string
	metrics                        string
	backupDir                      string
	backupKeys                     []string
	backupEvery                    time.Duration
	backupKeep                     int
	join, token, hostname, replace string
	tokenFile, pluginEngine        string
	logLevel, logFormat, auditLog  string
	docker                         manager.Docker
	http                           manager.HTTP
	anonymous                      receive.StrangerLimits
}

const serveHelp = `Run one manager of a Holdfast cluster.

A manager keeps its state in --state-dir. If that directory is empty, first create a cluster with "managerd init",
or join one with "managerd join". You can also join with --join-addr and the token that
"ctl cluster token manager -q" prints. To try Holdfast without any setup, use "managerd dev".

Every flag can also be set with an environment variable. For example, MANAGERD_STATE_DIR sets --state-dir.

Commands that prepare the state directory, such as "managerd init" and "managerd join", store the addresses and
hostname that you give them in settings.json in that directory. A flag overrides a stored setting for one run.
The file's keys are the names of the flags. A damaged file stops the start, and an unknown key causes a warning.
If only the advertised address is stored, the manager listens on its port. If you change the listen address with
--listen-remote-api, the stored advertised address is ignored, so pass --advertise-remote-api too.

A manager advertises the first of these addresses that applies:

  1. The address in --advertise-remote-api.
  2. The stored advertise-remote-api, unless the machine has had that IP address and has lost it.
  3. The listen address, if it names a specific host.
  4. The local IP address with which it joined or took over, as long as the machine has that address.
  5. The machine's address on the default route.

If the address of rule 2 or 4 is missing at a start, the manager waits 20 seconds for it, and then uses rule 5. A
running manager switches within 10 seconds, and switches back when the address returns. Without the address of
rule 3 or 5, a manager waits, and logs the reason.

You can leave --join-addr, the token and --replace in place after the manager has joined. However, it cannot join a
second time with the same --replace. If its state is lost again, pass the node ID from the error message.

managerd prints one line to stdout once the cluster has a leader and this manager has caught up. On SIGTERM or
SIGINT, it transfers leadership, finishes the calls in progress, and exits. On SIGHUP, it reopens --audit-log.`

// serveCommand returns the command that runs a manager. It exists under two names, managerd and managerd run.
func (p *program) serveCommand(use string) *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use:   use,
		Short: "Run one manager of a Holdfast cluster",
		Long:  serveHelp,
		Args:  commandline.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg, err := o.config(p.stderr)
			if err != nil {
				return err
			}
			p.started = true
			if err := useStored(&cfg, cmd.Flags()); err != nil {
				return err
			}
			cfg.Ready = func(r manager.Ready) { p.printf("%s\n", r) }
			return serve(cmd.Context(), cfg)
		},
	}
	o.addFlags(cmd.Flags())
	return cmd
}

func (o *options) addFlags(f *pflag.FlagSet) {
	f.StringVar(&o.stateDir, "state-dir", defaultStateDir, "state directory of the manager; no other process may use it")
	f.StringVar(&o.control, controlFlagName, "unix:///var/run/holdfast/control.sock",
		"control socket, a Unix socket for ctl and other clients on this machine")
	f.StringVar(&o.remote, "listen-remote-api", defaultRemote, "HOST:PORT to listen on for other managers and remote clients; without HOST, on all addresses")
	f.StringVar(&o.advertise, "advertise-remote-api", "",
		"HOST:PORT at which other nodes reach this manager (default: this machine's outbound address)")
	f.StringVar(&o.gossip, "listen-gossip", defaultGossip,
		"HOST:PORT to listen on for overlay network gossip (TCP and UDP), or none; without HOST, on the advertised address")
	f.StringVar(&o.metrics, "listen-metrics", "",
		"HOST:PORT to listen on for Prometheus metrics and health checks, without TLS; without HOST, on loopback only")
	f.StringSliceVar(&o.docker.Listen, "listen-docker-api", nil, "serve Docker's API at `unix://PATH`, or with TLS at tcp://HOST:PORT; can be repeated")
	f.StringVar(&o.docker.Group, "docker-api-group", "",
		"`GROUP` whose members can use the --listen-docker-api socket, which grants full access (default: the group of this process)")
	f.StringVar(&o.docker.Engine, "docker-engine", "",
		"`unix://PATH` of a Docker Engine that handles non-swarm Docker API requests: containers, images and volumes")
	f.StringSliceVar(&o.http.Listen, "listen-http-api", nil,
		"serve resources as JSON over HTTP at `unix://PATH`, or with TLS and client certificates at tcp://HOST:PORT; can be repeated")
	f.StringVar(&o.http.Group, "http-api-group", "",
		"`GROUP` whose members can read and write all resources at the --listen-http-api socket (default: the group of this process)")
	f.StringVar(&o.pluginEngine, "plugin-engine", "",
		"`unix://PATH` of the Docker Engine with the secret drivers and CSI plugins (default: --docker-engine, or "+defaultEngine+")")
	f.StringVar(&o.join, "join-addr", "", "HOST:PORT of any manager of the cluster to join")
	f.StringVar(&o.token, "join-token", "", "manager join token of the cluster to join")
	f.StringVar(&o.tokenFile, "join-token-file", "", "`FILE` with the manager join token, or - for standard input")
	f.StringVar(&o.replace, "replace", "", "`HOSTNAME` or node ID of a permanently lost manager, which is removed when this manager joins")
	f.StringVar(&o.hostname, "hostname", "", "name to show for this manager (default: the machine's hostname)")
	f.StringVar(&o.backupDir, "backup-dir", "",
		"directory for scheduled backups, such as /var/backups/holdfast; it is created if its parent exists")
	f.StringArrayVar(&o.backupKeys, "backup-key", nil,
		"public key, from age-keygen, for which scheduled backups are encrypted; can be repeated")
	duration.Var(f, &o.backupEvery, "backup-every", 24*time.Hour, "interval between scheduled backups")
	f.IntVar(&o.backupKeep, "backup-keep", 14, "number of scheduled backups to keep")
	limits := receive.DefaultStrangerLimits()
	duration.Var(f, &o.anonymous.Handshake, "handshake-timeout", limits.Handshake,
		"time limit for a remote connection to complete its handshake")
	f.IntVar(&o.anonymous.Connections, "max-anonymous", limits.Connections, "maximum number of unauthenticated remote connections")
	f.IntVar(&o.anonymous.PerAddress, "max-anonymous-per-address", limits.PerAddress,
		"maximum number of unauthenticated connections per IP address")
	f.IntVar(&o.anonymous.Streams, "max-anonymous-streams", limits.Streams,
		"maximum number of concurrent calls per unauthenticated connection")
	f.IntVar(&o.anonymous.Calls, "max-anonymous-calls", limits.Calls, "maximum number of unauthenticated calls per IP address per minute")
	f.StringVar(&o.logLevel, "log-level", "info", "log level: debug, info, warn or error; change it at runtime with ctl member log-level")
	f.StringVar(&o.auditLog, "audit-log", "", "`FILE` for the audit log, or stderr; each change and each refused call is logged as one line")
	f.StringVar(&o.logFormat, "log-format", "auto", "log format: text, json or auto; auto uses text on a terminal and JSON otherwise")
}

// config returns the configuration that the flags describe. The caller sets Ready.
func (o *options) config(stderr io.Writer) (manager.Config, error) {
	path, err := o.controlPath()
	if err != nil {
		return manager.Config{}, err
	}
	logger, err := o.logger(stderr)
	if err != nil {
		return manager.Config{}, err
	}
	for _, limit := range []struct {
		flag  string
		value int64
	}{
		{"--handshake-timeout", int64(o.anonymous.Handshake)},
		{"--max-anonymous", int64(o.anonymous.Connections)},
		{"--max-anonymous-per-address", int64(o.anonymous.PerAddress)},
		{"--max-anonymous-streams", int64(o.anonymous.Streams)},
		{"--max-anonymous-calls", int64(o.anonymous.Calls)},
	} {
		if limit.value <= 0 {
			return manager.Config{}, errkind.Field(limit.flag, "must be greater than 0, or no node could join")
		}
	}
	if o.gossip == noGossip {
		o.gossip = ""
	}
	audit, err := openAuditLog(o.auditLog, stderr)
	if err != nil {
		return manager.Config{}, err
	}
	backups, err := o.backups()
	if err != nil {
		return manager.Config{}, err
	}
	token, err := readToken("--join-token", o.token, o.tokenFile)
	if err != nil {
		return manager.Config{}, err
	}
	return manager.Config{
		AuditLog: audit, Backups: backups, PluginEngine: cmp.Or(o.pluginEngine, o.docker.Engine, defaultEngine),
		StateDir: o.stateDir, Control: path, Remote: o.remote, Advertise: o.advertise, Gossip: o.gossip, Metrics: o.metrics,
		Join: o.join, Token: token, Replace: o.replace, Hostname: o.hostname, Logger: logger,
		Anonymous: o.anonymous, Docker: o.docker, HTTP: o.http,
	}, nil
}

func (o *options) controlPath() (string, error) {
	path, ok := strings.CutPrefix(o.control, "unix://")
	if !ok || path == "" {
		return "", errkind.Field("--"+controlFlagName, "%q is not unix://PATH", o.control)
	}
	return path, nil
}

// backups returns the schedule of the backups, or nil if there are none.
func (o *options) backups() (*backup.Schedule, error) {
	if o.backupDir == "" {
		return nil, nil //nolint:nilnil // there is no schedule
	}
	to, err := backupfile.Recipients(o.backupKeys, nil)
	switch {
	case err != nil:
		return nil, errkind.Field("--backup-key", "is not an age public key, which begins with age1")
	case len(to) == 0:
		return nil, errkind.Field("--backup-key", "is required: a backup is always encrypted").
			WithHint("create a key with: age-keygen -o key.txt, and store that file on another machine")
	case o.backupEvery <= 0 || o.backupKeep <= 0:
		return nil, errkind.New(errkind.Invalid, "--backup-every and --backup-keep must be greater than 0")
	}
	return &backup.Schedule{Dir: o.backupDir, To: to, Every: o.backupEvery, Keep: o.backupKeep}, nil
}

func serve(ctx context.Context, cfg manager.Config) (err error) {
	defer reopenOnHangup(cfg)()
	ownLogs(cfg.Logger)
	build := version.Read()
	cfg.Logger.Info("managerd is starting", "version", build.Version, "go", build.GoVersion, "state", cfg.StateDir)
	defer func() {
		if err != nil {
			cfg.Logger.Error("managerd is stopping", "err", err)
		} else {
			cfg.Logger.Info("managerd is stopping")
		}
	}()
	defer tellSystemd(ctx, &cfg)()
	if err := awaitNetwork(ctx, &cfg); err != nil {
		if ctx.Err() != nil { // it was stopped
			return nil
		}
		return err
	}
	loaded, err := tuneMemory(ctx)
	if err != nil {
		return fmt.Errorf("determine the memory limit: %w", err)
	}
	m, err := manager.Open(ctx, cfg)
	if err != nil {
		return err
	}
	loaded()
	if err := m.Run(ctx); err != nil {
		if errors.Is(err, raft.ErrRemoved) && errkind.Hint(err) == "" {
			return (&errkind.Error{Kind: errkind.Refused, Msg: err.Error(), Err: err}).
				WithHint("to let the machine join again, move its state directory aside")
		}
		return err
	}
	return nil
}
