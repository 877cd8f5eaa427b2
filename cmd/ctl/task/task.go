// Package task holds the commands for tasks: ctl task. None of them creates a task, since controllers do that.
package task

import (
	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/taskexec"
	"holdfast/internal/kinds"
)

// New returns the command "task" with its subcommands.
func New(env *command.Env) *cobra.Command {
	cmd := command.Group("task", "Manage tasks",
		newLs(env),
		command.NewInspect(env, kinds.Task()),
		command.NewHistory(env, kinds.Task()),
		command.NewDiff(env, kinds.Task()),
		command.NewRm(env, kinds.Task()),
	)
	cmd.AddCommand(taskexec.ForTasks(env)...)
	return cmd
}
