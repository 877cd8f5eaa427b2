package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/manager"
	"holdfast/manager/follow/member"
)

// Defaults of the follower's own addresses: an engine on the same machine may have port 2377.
const (
	defaultSwarm        = ":2378"
	defaultFollowRemote = ":2379"
)

// following are the flags of managerd follow.
type following struct {
	options
	listen, advertise, token string
	yes, leave               bool
}

const followHelp = `Follow a Docker swarm: show its history, go back to earlier versions, and make backups, while the swarm's own managers lead.

The first time, name a manager of the swarm, and give the token that docker swarm join-token -q manager prints. This manager becomes a
member of the swarm's Raft group. It never leads, but it counts in the quorum. With --leave it leaves the swarm; its history stays.`

// followCommand returns the command that follows a swarm.
func (p *program) followCommand() *cobra.Command {
	var o following
	cmd := &cobra.Command{
		Use:   "follow [HOST:PORT]",
		Short: "Show the history of a Docker swarm, without leading it",
		Long:  followHelp,
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := manager.CheckMigrated(o.stateDir); err != nil { // joining a swarm writes there before the manager opens it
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
			if o.advertise == "" {
				if o.advertise, err = manager.Advertised(o.listen); err != nil {
					return err
				}
			}
			cfg.Follow = &manager.Follow{Listen: o.listen, Advertise: o.advertise}
			p.started = true
			if len(args) == 1 {
				cfg.Follow.Join, cfg.Follow.Token = args[0], o.token
				if err := p.joinSwarm(cmd.Context(), &o, cfg); err != nil {
					return err
				}
			}
			cfg.Ready = func(r manager.Ready) { p.printf("%s\n", r) }
			return serve(cmd.Context(), cfg)
		},
	}
	o.addFlags(cmd.Flags())
	for _, name := range []string{"join-addr", "join-token", "listen-gossip"} { // they are for clusters that run containers themselves
		cmd.Flags().Lookup(name).Hidden = true
	}
	remote := cmd.Flags().Lookup("listen-remote-api")
	remote.DefValue = defaultFollowRemote
	o.remote, o.gossip = defaultFollowRemote, noGossip
	cmd.Flags().StringVar(&o.token, "token", "", "the swarm's join token for managers")
	cmd.Flags().StringVar(&o.listen, "listen-swarm-api", defaultSwarm, "HOST:PORT to listen on for the managers and engines of the swarm")
	cmd.Flags().StringVar(&o.advertise, "advertise-swarm-api", "", "HOST:PORT at which all of them reach this manager (default: the address that this machine uses to reach others)")
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false, "join without asking")
	cmd.Flags().BoolVar(&o.leave, "leave", false, "leave the swarm")
	return cmd
}

// joinSwarm prepares a folder to follow a swarm, after the user has agreed. The manager joins when it runs.
func (p *program) joinSwarm(ctx context.Context, o *following, cfg manager.Config) error {
	dir := manager.SwarmDir(o.stateDir)
	if joined, err := member.Joined(dir); err != nil || joined {
		return err
	}
	if o.token == "" {
		return errkind.Field("--token", "is required to join a swarm").WithHint("get it on a manager of the swarm: docker swarm join-token -q manager")
	}
	if err := os.MkdirAll(o.stateDir, 0o700); err != nil {
		return errkind.Field("--state-dir", "%v", err)
	}
	swarm, err := member.Enroll(ctx, dir, cfg.Follow.Join, o.token)
	if err != nil {
		return err
	}
	p.printf("%s\n", consequences(swarm.Managers))
	if err := p.confirm("Join the swarm?", o.yes); err != nil {
		return fmt.Errorf("%w; the swarm already has a node for this manager, which this removes: docker node rm --force %s", err, swarm.NodeID)
	}
	if _, err := os.Stat(filepath.Join(o.stateDir, "raft")); !errors.Is(err, fs.ErrNotExist) {
		return err // it has followed the swarm before, and its history goes on
	}
	hostname := cfg.Hostname
	if hostname == "" {
		if hostname, err = os.Hostname(); err != nil {
			return err
		}
	}
	addr := cfg.Advertise
	if addr == "" {
		if addr, err = manager.Advertised(cfg.Remote); err != nil {
			return err
		}
	}
	_, err = manager.Init(o.stateDir, addr, hostname, func(c *api.Cluster) { c.Follows = swarm.ID })
	return err
}

// consequences says what one more manager means for a swarm.
func consequences(managers int) string {
	spare := func(n int) int { return (n - 1) / 2 }
	text := fmt.Sprintf("The swarm has %d managers, of which %d may fail. ", managers, spare(managers))
	if managers == 1 {
		text = "The swarm has one manager. "
	}
	if next := spare(managers + 1); next == 0 {
		text += "With this follower, none of the two may fail: while one of them is off, nothing in the swarm can be changed."
	} else {
		text += fmt.Sprintf("With this follower, there are %d, and %d of them may fail, the follower included.", managers+1, next)
	}
	return text + "\nContainers run on in any case. To leave the swarm later: managerd follow --leave"
}

func (p *program) leaveSwarm(ctx context.Context, stateDir string) error {
	if err := member.Leave(ctx, manager.SwarmDir(stateDir)); err != nil {
		return err
	}
	p.printf("Left the swarm. Its history stays in %s; to read it: managerd follow --state-dir %[1]s\n", stateDir)
	return nil
}
