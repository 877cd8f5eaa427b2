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
		Short: "Let a manager start again that a restore has displaced",
		Long: `When managers from before and after a restore or a forced new cluster meet, one side stops, and does not start again.
Its state stays as it was. To go on with that side after all, stop the other managers for good, and run this on each of its managers.

If they meet again, the same side stops again. To make it prevail instead, use: managerd force-new-cluster --force`,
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
	cmd.Flags().StringVar(&stateDir, "state-dir", defaultStateDir, "folder with the state of the manager")
	return cmd
}
