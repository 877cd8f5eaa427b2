package main

import (
	"github.com/spf13/cobra"

	"holdfast/internal/cli"
	"holdfast/internal/cli/commandline"
	"holdfast/manager"
)

// reinstateCommand returns the command that lets a displaced manager start again.
func (p *program) reinstateCommand() *cobra.Command {
	var stateDir string
	cmd := &cobra.Command{
		Use:   "reinstate",
		Short: "Allow a manager that was displaced by a restore to start again",
		Long: `Allow a displaced manager to start again.

A restore or "managerd force-new-cluster" starts a new incarnation of the cluster. When managers of different
incarnations contact each other, the managers of one incarnation stop and refuse to start again. Their state is
unchanged.

To use the displaced managers after all, permanently stop the managers of the other incarnation. Then run this
command on each displaced manager.

If the two incarnations come into contact again, the same managers stop again. To make them take precedence instead,
use "managerd force-new-cluster --force".

ctl and the Go client never switch back to an earlier incarnation, so restart all programs that have used the later
one.

To make contact, the later incarnation tries the addresses of the earlier managers every second, and once a minute
after the first day. Each manager also tries the address of any member that does not respond.

The managers' clocks determine which incarnation is later. Managers whose clocks differ by more than an hour ignore
each other. Each manager records when it has a quorum, and a crash can lose the last minute of that record. If all
earlier managers crash right after a restore, they may therefore stop although they had a quorum.`,
		Args: commandline.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			p.started = true
			reason, err := manager.Reinstate(stateDir)
			if err == nil {
				p.printf("The manager in %s can be started again. It had stopped because %s.\n", stateDir, cli.Clean(reason))
			}
			return err
		},
	}
	cmd.Flags().StringVar(&stateDir, "state-dir", defaultStateDir, "state directory of the manager")
	return cmd
}
