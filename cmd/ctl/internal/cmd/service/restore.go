package service

import (
	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/internal/model/kinds"
)

// newRestore returns the command "restore". It waits by default only on a terminal, because scripts rely on its returning at once.
func newRestore(env *command.Env) *cobra.Command {
	var wait rollout.Wait
	var waits bool
	var cmd *cobra.Command
	run := func(do command.Func) func(*cobra.Command, []string) error { return wait.Run(env, do) }
	cmd = past.NewRestore(env, kinds.Service(), past.AfterRestore{Run: run, Restored: func(id string) {
		if waits || !cmd.Flags().Changed("wait") && env.Streams.InIsTerminal() {
			wait.For(id)
		}
	}})
	cmd.Long += "\n\nIf the service exists, its tasks are replaced with those of the earlier version, and the command prints the changes.\n" +
		"A removed service keeps the outcomes of its versions, and comes back without canaries that were never promoted.\n" +
		"Both need the change log from the time of its removal. After that, the service gets its last spec."
	cmd.Flags().BoolVar(&waits, "wait", false, "wait until the tasks are running (default: only on a terminal)")
	return cmd
}
