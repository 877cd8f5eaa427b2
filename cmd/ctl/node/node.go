// Package node holds the commands that manage nodes: ctl node.
package node

import (
	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/kinds"
)

// New returns the command "node" with its subcommands.
func New(env *command.Env) *cobra.Command {
	return command.Group("node", "Manage nodes",
		newLs(env),
		command.NewInspect(env, kinds.Node()),
		command.NewHistory(env, kinds.Node()),
		command.NewDiff(env, kinds.Node()),
		newUpdate(env),
		newPromote(env),
		newDemote(env),
		newDrain(env),
		newActivate(env),
		newPs(env),
		newRm(env),
		newReplace(env),
		newJoinEngine(env),
		newLeaveEngine(env),
	)
}
