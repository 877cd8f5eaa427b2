package main

import (
	"github.com/spf13/cobra"

	"holdfast/errkind"
	"holdfast/manager"
)

const joinHelp = `Join a cluster with an empty --state-dir, and exit. Then start the manager with systemctl enable --now holdfast,
or as managerd with the same --state-dir. It gets its vote once it runs and has caught up. Its addresses and its
--hostname are stored in the state directory.

The token, which ctl cluster token manager -q prints, is read from standard input or from --join-token-file, so that it is in no list
of processes.`

// joinCommand returns the command that joins a cluster without serving, so that the service that serves needs no token.
func (p *program) joinCommand() *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use:   "join HOST:PORT",
		Short: "Join a cluster as a manager, without starting to serve",
		Long:  joinHelp,
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.join = args[0]; o.token == "" && o.tokenFile == "" {
				o.tokenFile = "-"
			}
			cfg, err := o.config(p.stderr)
			if err != nil {
				return err
			}
			if cfg.Token == "" {
				return errkind.Field("token", "is empty").WithHint("get it on a manager with: ctl cluster token manager -q")
			}
			p.started = true
			if err := useStored(&cfg, cmd.Flags()); err != nil {
				return err
			}
			if err := manager.Join(cmd.Context(), cfg); err != nil {
				return err
			}
			if err := storeConfig(cfg, cmd.Flags()); err != nil {
				return err
			}
			p.printf("Joined the cluster at %s. To start this manager:\n\n%s%s", o.join, startCommands(o.stateDir), notStored(cmd.Flags()))
			return nil
		},
	}
	o.addFlags(cmd.Flags())
	deprecate(cmd.Flags(), "the argument names the manager to join", "join-addr")
	deprecate(cmd.Flags(), "pass it to managerd when you start the manager",
		"listen-gossip", "listen-metrics", "listen-docker-api", "docker-api-group", "docker-engine", "audit-log",
		"backup-dir", "backup-key", "backup-every", "backup-keep",
		"handshake-timeout", "max-anonymous", "max-anonymous-per-address", "max-anonymous-streams", "max-anonymous-calls")
	cmd.Flags().Lookup("log-level").DefValue, o.logLevel = "warn", "warn"
	return cmd
}
