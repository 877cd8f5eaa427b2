package main

import (
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/errkind"
	"holdfast/manager"
)

const joinHelp = `Join a cluster with an empty --state-dir, and exit. Then start the manager with systemctl enable --now holdfast,
or as managerd with the same --state-dir and addresses. It gets its vote once it runs and has caught up.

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
			if err := manager.Join(cmd.Context(), cfg); err != nil {
				return err
			}
			p.printf("Joined the cluster at %s. To start this manager:\n\n%s", o.join, startCommands(o.stateDir, o.advertise))
			return nil
		},
	}
	o.addFlags(cmd.Flags())
	hideAllBut(cmd.Flags(), "state-dir", "listen-remote-api", "advertise-remote-api", "join-token-file", "replace", "hostname")
	cmd.Flags().Lookup("log-level").DefValue, o.logLevel = "warn", "warn"
	return cmd
}

func hideAllBut(f *pflag.FlagSet, names ...string) {
	f.VisitAll(func(flag *pflag.Flag) { flag.Hidden = !slices.Contains(names, flag.Name) })
}
