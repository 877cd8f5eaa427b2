// Package task holds the commands for tasks: ctl task. None of them creates a task, since controllers do that.
package task

import (
	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/cmd/ctl/internal/taskexec"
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
