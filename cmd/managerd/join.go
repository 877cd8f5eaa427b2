package main

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/errkind"
	"holdfast/internal/cli/commandline"
	"holdfast/internal/host/settings"
	"holdfast/manager"
)

const joinHelp = `Join a cluster as a manager, and exit. The --state-dir must be empty. The manager's addresses and its --hostname are
stored in the state directory.

Then start the manager with "systemctl enable --now holdfast", or run managerd with the same --state-dir. It becomes
a voting manager once it is running and has caught up.

Get the join token with "ctl cluster token manager -q". The token is read from standard input or from
--join-token-file, so that it does not appear in the process list.`

// joinCommand returns the command that joins a cluster without serving, so that the service that serves needs no token.
func (p *program) joinCommand() *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use:   "join HOST:PORT",
		Short: "Join a cluster as a manager, without starting the manager",
		Long:  joinHelp,
		Args:  commandline.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.join = args[0]
			if o.token == "" && o.tokenFile == "" {
				o.tokenFile = "-"
			}
			cfg, err := o.config(p.stderr)
			if err != nil {
				return err
			}
			if cfg.Token == "" {
				return errkind.Field("join token", "is empty").WithHint("get it on a manager with: ctl cluster token manager -q")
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
			start := startCommands(o.stateDir, o.controlFlag(cmd.Flags())...)
			p.printf("Joined the cluster at %s. To start this manager:\n\n%s%s", o.join, start, notStored(cmd.Flags()))
			return nil
		},
	}

	ofManager := pflag.NewFlagSet("", pflag.ContinueOnError)
	o.addFlags(ofManager)
	for _, name := range []string{
		"state-dir", controlFlagName, settings.Listen, settings.Advertise, settings.Hostname,
		"join-token", "join-token-file", "replace", "log-level", "log-format",
	} {
		cmd.Flags().AddFlag(ofManager.Lookup(name))
	}
	cmd.Flags().Lookup("log-level").DefValue, o.logLevel = "warn", "warn"
	return cmd
}
