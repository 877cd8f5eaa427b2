// Package service holds the commands that manage services: ctl service.
package service

import (
	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/oneoff"
	"holdfast/cmd/ctl/internal/deploy/stopping"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/cmd/ctl/internal/taskexec"
	"holdfast/internal/model/kinds"
)

// New returns the command "service" with its subcommands.
func New(env *command.Env) *cobra.Command {
	cmd := usage.Group("service", "Manage services",
		newCreate(env),
		newLs(env),
		verbs.NewInspect(env, kinds.Service()),
		past.NewHistory(env, kinds.Service()),
		past.NewDiff(env, kinds.Service()),
		newUpdate(env),
		newRestart(env),
		stopping.Services.NewStop(env),
		stopping.Services.NewStart(env),
		newScale(env),
		newRebalance(env),
		newHome(env),
		newMove(env),
		newPs(env),
		command.WithoutOutput(oneoff.New(env), ""),
		newRuns(env),
		newRollback(env),
		newPause(env),
		newResume(env),
		newPromote(env),
		command.WithoutNames(newWhy(env)),
		newDescribe(env),
		newWait(env),
		newLogs(env),
		newRestore(env),
		verbs.NewRm(env, kinds.Service()),
	)
	cmd.AddCommand(taskexec.ForServices(env)...)
	return cmd
}
