// Package service holds the commands that manage services: ctl service.
package service

import (
	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/taskexec"
	"holdfast/internal/kinds"
)

// New returns the command "service" with its subcommands.
func New(env *command.Env) *cobra.Command {
	cmd := command.Group("service", "Manage services",
		newCreate(env),
		newLs(env),
		command.NewInspect(env, kinds.Service()),
		command.NewHistory(env, kinds.Service()),
		command.NewDiff(env, kinds.Service()),
		newUpdate(env),
		newScale(env),
		newRebalance(env),
		newPs(env),
		newRuns(env),
		newRollback(env),
		newPause(env),
		newResume(env),
		newPromote(env),
		newWhy(env),
		newLogs(env),
		command.NewRestore(env, kinds.Service()),
		command.NewRm(env, kinds.Service()),
	)
	cmd.AddCommand(taskexec.ForServices(env)...)
	return cmd
}
