package main

import (
	"github.com/spf13/cobra"

	"holdfast/internal/cli"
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
use "managerd force-new-cluster --force".`,
		Args: cobra.NoArgs,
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
