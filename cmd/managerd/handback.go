package main

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/internal/cli"
	"holdfast/internal/cli/commandline"
	"holdfast/internal/manager/swarm/handback"
	"holdfast/internal/model/backupfile"
	"holdfast/internal/model/clusterstate"
)

// handBackCommand returns the command that gives a cluster to Docker while no manager runs.
func (p *program) handBackCommand() *cobra.Command {
	o, keys, yes := handback.Offline{UnlockKey: askUnlockKey}, backupfile.Keys{}, false
	var dryRun, abort bool
	cmd := &cobra.Command{
		Use:   "hand-back [BACKUP]",
		Short: "Hand a cluster back to Docker while its managers are stopped",
		Long: `Hand the cluster back to Docker, like "ctl cluster hand-back", using a stopped manager's state directory or a
backup.

Run the command on a machine that has the address of a former manager. Workers connect to that address, and are
redirected to their new managers.

The command works on a copy of the state, next to --state-dir. If it is interrupted, run it again, or undo it with
--abort.`,
		Args: commandline.MaxArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			p.started = true
			if len(args) == 1 {
				if in := cli.System(); in.InIsTerminal() {
					keys.Ask = func() (string, error) { return in.ReadSecret("Passphrase of the backup: ") }
				}
				if o.Identities, err = keys.Identities(); err != nil {
					return err
				}
				o.Backup = args[0]
			}
			if abort {
				return p.abortHandBack(cmd.Context(), o, yes)
			}
			planned, err := o.Plan(cmd.Context())
			if err != nil {
				return err
			}
			p.printLines(clusterstate.HandBackPlan(planned.Plan))
			if err := clusterstate.CheckAccepted(planned.Plan, o.Accept); err != nil || dryRun {
				return err
			}
			return p.handBack(cmd.Context(), planned, o.Accept, yes)
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.StateDir, "state-dir", defaultStateDir, "state directory of the stopped manager")
	f.StringVar(&o.Addr, "advertise-remote-api", "",
		"HOST:PORT of a former manager; must be an address of this machine (default: the address stored in the state)")
	f.StringVar(&keys.IdentityFile, "identity-file", "", "file with the private key of one of the backup's recipients")
	f.StringVar(&keys.PassphraseFile, "passphrase-file", "", "file with the backup's passphrase (default: prompt for it)")
	f.BoolVar(&o.Force, "force", false,
		"continue even if the engines have seen a newer state; with --abort, even if they may have accepted the hand-back")
	f.StringSliceVar(&o.Accept, "accept", nil, clusterstate.AcceptUsage)
	f.BoolVar(&dryRun, "dry-run", false, "only show what would happen")
	f.BoolVar(&abort, "abort", false, "undo an unfinished hand-back, so that the manager can start again")
	cmd.MarkFlagsMutuallyExclusive("dry-run", "abort")
	f.BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	return cmd
}

func (p *program) handBack(ctx context.Context, planned handback.Planned, accept []string, yes bool) error {
	logger, err := (&options{logLevel: "error", logFormat: "auto"}).logger(p.stderr)
	if err != nil {
		return err
	}
	if err := p.confirm(clusterstate.HandBackQuestion, yes); err != nil {
		return err
	}

	p.printf("Waiting up to two minutes for the workers to connect.\n")
	if err := planned.Begin(); err != nil {
		return err
	}
	done, err := runStandIn(ctx, planned.Copy, accept, logger)
	if err == nil {
		p.printLines(clusterstate.HandBackDone(done))
	}
	return err
}

func (p *program) abortHandBack(ctx context.Context, o handback.Offline, yes bool) error {
	if err := p.confirm(clusterstate.AbortQuestion, yes); err != nil {
		return err
	}
	if err := o.Abort(ctx); err != nil {
		return err
	}
	p.printf("The hand-back was aborted. Start the managers again.\n")
	return nil
}

func (p *program) printLines(lines []string) {
	for _, line := range lines {
		p.printf("%s\n", cli.Clean(line))
	}
}
