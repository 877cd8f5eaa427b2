package main

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/errkind"
	"holdfast/internal/cli/commandline"
	"holdfast/manager"
)

// verifyCommand returns the command that checks the log and the snapshot of a stopped manager.
func (p *program) verifyCommand() *cobra.Command {
	var stateDir string
	cmd := &cobra.Command{
		Use:   "verify",
		Short: "Check the log and the snapshot of a stopped manager",
		Long: `Read the entire log and snapshot of a stopped manager, verify every byte, and rebuild the state from them. The
command changes nothing. If it finds damage, it reports what is damaged, where, and how you can recover.`,
		Args: commandline.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			p.started = true
			v, err := manager.Verify(stateDir, askUnlockKey)
			if err != nil {
				return explainRunningManager(err)
			}
			verdict := "is intact"
			if v.Lost > 0 {
				verdict = "can be used, but the disk has lost its last writes"
			}
			p.printf("The state of manager %s in %s %s.\n\n", v.NodeID, stateDir, verdict)
			p.printf("  cluster      %s\n  revision     %d\n", v.ClusterID, v.Revision)
			if v.SnapshotIndex > 0 {
				p.printf("  snapshot     at entry %d\n", v.SnapshotIndex)
			}
			p.printf("  log          entries %d to %d, known to be committed up to %d\n", v.First, v.Last, v.Committed)
			if v.Lost > 0 {
				p.printf("  lost writes  %d synced bytes at the end of the log; they are gone unless another manager has them\n", v.Lost)
			} else if v.Torn > 0 {
				p.printf("  torn write   %d bytes of an unacknowledged write that a crash interrupted; they are discarded at the next start\n",
					v.Torn)
			}
			if v.Skipped != nil {
				p.printf("  old damage   only in entries that the snapshot has replaced; the next start removes them: %v\n", v.Skipped)
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&stateDir, "state-dir", defaultStateDir, "state directory of the manager")
	return cmd
}

// explainRunningManager replaces the hint for a directory that is in use. The usual one is meant for somebody who starts a second manager.
func explainRunningManager(err error) error {
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok || !strings.HasSuffix(e.Msg, "is in use by another manager") {
		return err
	}
	return errkind.New(e.Kind, "cannot verify the state of a running manager").WithHint(
		`stop the manager first, or check a backup instead, with "ctl cluster snapshot save" and "ctl cluster snapshot inspect"`)
}
