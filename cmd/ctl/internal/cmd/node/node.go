// Package node holds the commands that manage nodes: ctl node.
package node

import (
	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/internal/model/kinds"
)

// New returns the command "node" with its subcommands.
func New(env *command.Env) *cobra.Command {
	return usage.Group("node", "Manage nodes",
		newLs(env),
		verbs.NewInspect(env, kinds.Node()),
		past.NewHistory(env, kinds.Node()),
		past.NewDiff(env, kinds.Node()),
		newUpdate(env),
		newPromote(env),
		newDemote(env),
		newDrain(env),
		newActivate(env),
		newPs(env),
		newDescribe(env),
		newDf(env),
		newPrune(env),
		newRm(env),
		newReplace(env),
		newJoinEngine(env),
		newLeaveEngine(env),
	)
}
