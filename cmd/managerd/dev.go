package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/cmd/managerd/internal/devcluster"
	"holdfast/errkind"
	"holdfast/internal/cli/commandline"
	"holdfast/internal/cli/display"
	"holdfast/internal/host/settings"
	"holdfast/internal/manager/server/receive"
	"holdfast/manager"
)

const devHelp = `Run a cluster on this machine, to try Holdfast. It needs neither root nor flags, and ctl finds it automatically.
It listens on loopback only, and keeps its state between runs.

With --managers 3, each manager is a process of its own. If you kill one, it returns after five seconds, so that you
can watch a failover. This cluster has its own state directory. A later run can add managers, but not remove them.`

// devCommand returns the command that runs managers for trying out Holdfast.
func (p *program) devCommand() *cobra.Command {
	var stateDir string
	var managers int
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run one or several managers on this machine, to try Holdfast",
		Long:  devHelp,
		Args:  commandline.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if managers < 1 || managers > settings.MaxDevManagers {
				return errkind.Field("--managers", "must be between 1 and %d", settings.MaxDevManagers)
			}
			p.started = true

			own := stateDir == ""
			if own {
				stateDir = settings.DevDir(os.Getenv)
			}
			if stateDir == "" {
				return errkind.Field("--state-dir", "is required, because neither HOME nor XDG_STATE_HOME is set")
			}
			dir, err := filepath.Abs(stateDir)
			if err != nil {
				return err
			}

			ctx := cmd.Context()
			if !signal.Ignored(syscall.SIGHUP) { // unlike a service, a trial cluster ends with its terminal
				var stop context.CancelFunc
				ctx, stop = signal.NotifyContext(ctx, syscall.SIGHUP)
				defer stop()
			}
			switch {
			case managers == 1:
				return p.dev(ctx, dir, own)
			case own:
				return p.devCluster(ctx, settings.DevClusterBeside(dir), managers)
			}
			return p.devCluster(ctx, settings.DevCluster(dir), managers)
		},
	}

	shown := settings.DevDir(func(name string) string { return map[string]string{"HOME": "~"}[name] })
	cmd.Flags().StringVar(&stateDir, "state-dir", "",
		fmt.Sprintf("state directory (default: %s, or %s for several managers)", shown, settings.DevClusterBeside(shown)))
	cmd.Flags().IntVar(&managers, "managers", 1, fmt.Sprintf("number of managers, at most %d", settings.MaxDevManagers))
	return cmd
}

// dev runs a manager on a folder, and first creates a cluster there if the folder is empty. own
// is true if this is the folder where ctl looks by default.
func (p *program) dev(ctx context.Context, stateDir string, own bool) error {
	if err := devcluster.CheckManagers(settings.DevCluster(stateDir), 1); err != nil {
		return err
	}
	// Engines that have joined find the manager again only at the same address.
	address := filepath.Join(stateDir, "address")
	remote := "127.0.0.1:0"
	if last, err := os.ReadFile(address); err == nil && free(string(last)) {
		remote = string(last)
	}
	o := options{
		anonymous: receive.DefaultStrangerLimits(),
		stateDir:  stateDir, control: "unix://" + settings.DevSocket(stateDir), remote: remote,
		hostname: "dev", logLevel: "warn", logFormat: "text",
	}
	docker := "unix://" + filepath.Join(stateDir, "docker.sock")
	o.docker.Listen = []string{docker}
	httpSocket := filepath.Join(stateDir, "http.sock")
	o.http.Listen = []string{"unix://" + httpSocket}
	cfg, err := o.config(p.stderr)
	if err != nil {
		return err
	}
	if _, err := manager.Init(stateDir, "127.0.0.1:0", o.hostname, func(c *api.Cluster) { c.Spec.Controllers = true }); err != nil && !errkind.Is(err, errkind.Exists) {
		return err
	}
	cfg.Ready = func(r manager.Ready) {
		if err := os.WriteFile(address, []byte(r.Remote), 0o600); err != nil {
			cfg.Logger.Warn("could not save this manager's address, so engines that have joined will not find it after a restart",
				"err", err)
		}
		export := ""
		if !own {
			export = fmt.Sprintf("    export CTL_SOCKET=%s\n", display.ShellWord("unix://"+r.Control))
		}
		p.printf(`%s

Holdfast is running with one manager on this machine. In another terminal, try:

%s    ctl node join-engine       # run containers on this machine's Docker Engine
    ctl service create --name web --publish 8080:80 nginx
    ctl service ps web
    ctl service logs web
    ctl --help
    docker -H %s service ls
    curl --unix-socket %s -X PUT -d '{"value": "hello"}' http://localhost/v1/resources/note/first

Press Ctrl-C to stop it. Its state is kept in %s; remove that directory to start over.
`, r, export, display.ShellWord(docker), display.ShellWord(httpSocket), stateDir)
	}
	return serve(ctx, cfg)
}

// free reports whether a server can listen on an address.
func free(address string) bool {
	l, err := net.Listen("tcp", address)
	return err == nil && l.Close() == nil
}
