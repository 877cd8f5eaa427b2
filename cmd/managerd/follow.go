package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/cli/commandline"
	"holdfast/internal/cli/display"
	"holdfast/internal/host/settings"
	"holdfast/internal/manager/member/listen"
	"holdfast/internal/manager/member/statedir"
	"holdfast/internal/manager/swarm/follow/member"
	"holdfast/internal/manager/swarm/mirror"
	"holdfast/manager"
)

// defaultFollowRemote leaves port 2377 to an engine on the same machine, and port 2378 to a takeover.
const defaultFollowRemote = ":2379"

// following are the flags of managerd follow.
type following struct {
	options
	swarmToken, swarmTokenFile string
	engine                     mirror.Engine
	yes, leave                 bool
}

const followHelp = `Follow a Docker swarm while its own managers keep running it. You can then view the swarm's history, restore
earlier versions, and make backups.

On a manager node of the swarm, run the command without arguments. managerd then reads from the local engine and
adds nothing to the swarm.

On any other machine, pass the address of a swarm manager on the first run. Also pass the token that
"docker swarm join-token -q manager" prints.

A manager that follows a swarm has no vote, and the swarm never depends on it. Use --leave to stop following. The
recorded history is kept.`

// followCommand returns the command that follows a swarm.
func (p *program) followCommand() *cobra.Command {
	var o following
	cmd := &cobra.Command{
		Use:   "follow [HOST:PORT]",
		Short: "Record the history of a Docker swarm without managing it",
		Long:  followHelp,
		Args:  commandline.MaxArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := statedir.CheckMigrated(o.stateDir); err != nil { // joining a swarm writes there before the manager opens it
				p.started = true
				return err
			}
			if o.leave {
				p.started = true
				return p.leaveSwarm(cmd.Context(), o.stateDir)
			}
			cfg, err := o.config(p.stderr)
			if err != nil {
				return err
			}
			cfg.Follow = true
			p.started = true
			if err := p.beginFollowing(cmd, &o, cfg, args); err != nil {
				return err
			}
			cfg.Ready = func(r manager.Ready) { p.printf("%s\n", r) }
			return serve(cmd.Context(), cfg)
		},
	}
	o.addSwarmFlags(cmd.Flags(), settings.Gossip) // a follower runs no containers, so it does not take part in gossip
	cmd.Flags().Lookup("listen-remote-api").DefValue = defaultFollowRemote
	o.remote, o.gossip = defaultFollowRemote, noGossip
	cmd.Flags().BoolVar(&o.leave, "leave", false, "stop following, and remove this manager's node from the swarm")
	return cmd
}

// addSwarmFlags adds the flags that say how to reach a swarm, and those of a manager, except for the named ones and those that join.
func (o *following) addSwarmFlags(f *pflag.FlagSet, except ...string) {
	except = append(except, "join-addr", "join-token", "join-token-file")
	ofManager := pflag.NewFlagSet("", pflag.ContinueOnError)
	o.addFlags(ofManager)
	ofManager.VisitAll(func(flag *pflag.Flag) {
		if !slices.Contains(except, flag.Name) {
			f.AddFlag(flag)
		}
	})

	f.StringVar(&o.swarmToken, "token", "", "the swarm's manager join token")
	f.StringVar(&o.swarmTokenFile, "token-file", "", "`FILE` with the swarm's manager join token, or - for standard input")
	f.StringVar(&o.engine.DataRoot, "engine-data-root", "/var/lib/docker", "data-root of the Docker Engine on this machine")
	f.StringVar(&o.engine.ExecRoot, "engine-exec-root", "/var/run/docker", "exec-root of the Docker Engine on this machine")
	f.BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation")
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// beginFollowing prepares a folder to follow a swarm, unless it does so already, or has left and no swarm is named.
func (p *program) beginFollowing(cmd *cobra.Command, o *following, cfg manager.Config, args []string) (err error) {
	dir, hasHistory := statedir.Swarm(o.stateDir), exists(filepath.Join(o.stateDir, "raft"))
	namesEngine := cmd.Flags().Changed("engine-data-root") || cmd.Flags().Changed("engine-exec-root")
	var swarmID string
	switch {
	case hasHistory && (exists(dir) || len(args) == 0 && !namesEngine):
		return nil
	case len(args) == 1:
		swarmID, err = p.enroll(cmd.Context(), o, args[0])
	default:
		if swarmID, err = o.engine.SwarmID(); err == nil {
			err = o.engine.Save(dir)
		}
	}
	if err != nil || hasHistory { // it has followed the swarm before, and its history goes on
		return err
	}
	addr, hostname, err := whereAndWho(cfg)
	if err == nil {
		_, err = manager.Init(o.stateDir, addr, hostname, func(c *api.Cluster) { c.Follows = swarmID })
	}
	return err
}

// whereAndWho returns the address and the hostname that a manager will have.
func whereAndWho(cfg manager.Config) (addr, hostname string, err error) {
	hostname = cfg.Hostname
	if hostname == "" {
		hostname, err = os.Hostname()
	}
	addr = cfg.Advertise
	if addr == "" && err == nil {
		addr, err = listen.Advertised(cfg.Remote)
	}
	return addr, hostname, err
}

const enrollNote = `This command requests a manager certificate from the swarm, which adds one drained node without a vote.
If the swarm's log has been compacted, the command also makes one no-op update to each secret and to the swarm's settings,
because there is no other way to read their data.
To avoid both changes, run the command on a manager node of the swarm, without the address and the token.
`

// enroll gets a certificate from a manager of the swarm, after the user has agreed. It returns the swarm's ID.
func (p *program) enroll(ctx context.Context, o *following, addr string) (string, error) {
	token, err := readToken("--token", o.swarmToken, o.swarmTokenFile)
	if err != nil {
		return "", err
	}
	if token == "" {
		return "", errkind.Field("--token", "is required when you pass the address of a swarm manager").
			WithHint("get it on a manager of the swarm: docker swarm join-token -q manager")
	}
	p.printf("%s", enrollNote)
	if err := p.confirm("Continue?", o.yes); err != nil {
		return "", err
	}
	swarm, err := member.Enroll(ctx, statedir.Swarm(o.stateDir), addr, token)
	if err != nil && swarm.NodeID == "" { // a folder without a certificate must not look like a follower's
		os.Remove(statedir.Swarm(o.stateDir)) //nolint:errcheck,gosec // it fails unless the folder is empty
	}
	return swarm.ID, err
}

func (p *program) leaveSwarm(ctx context.Context, stateDir string) error {
	dir := statedir.Swarm(stateDir)
	engine, err := mirror.EngineOf(dir)
	if err == nil && engine == nil {
		err = member.Leave(ctx, dir)
	}
	if err != nil {
		return err
	}
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	p.printf("Left the swarm. The recorded history is kept in %s. To read it, run: managerd follow --state-dir %[1]s\n",
		display.ShellWord(stateDir))
	return nil
}
