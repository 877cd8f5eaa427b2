// Package task holds the commands for tasks: ctl task. None of them creates a task, since controllers do that.
package task

import (
	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/past"
	"holdfast/cmd/ctl/internal/taskexec"
	"holdfast/cmd/ctl/internal/usage"
	"holdfast/cmd/ctl/internal/verbs"
	"holdfast/internal/model/kinds"
)

// New returns the command "task" with its subcommands.
func New(env *command.Env) *cobra.Command {
	cmd := usage.Group("task", "Manage tasks",
		newLs(env),
		verbs.NewInspect(env, kinds.Task()),
		past.NewHistory(env, kinds.Task()),
		past.NewDiff(env, kinds.Task()),
		verbs.NewRm(env, kinds.Task()),
	)
	cmd.AddCommand(taskexec.ForTasks(env)...)
	return cmd
}
