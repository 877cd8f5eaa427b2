// Package network holds the commands that manage networks: ctl network.
package network

import (
	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/kinds"
)

// New returns the command "network" with its subcommands.
func New(env *command.Env) *cobra.Command {
	return command.Group("network", "Manage networks",
		newCreate(env),
		command.Ls{Kind: kinds.Network(), Print: list}.New(env),
		command.NewInspect(env, kinds.Network()),
		command.NewHistory(env, kinds.Network()),
		command.NewDiff(env, kinds.Network()),
		command.NewRestore(env, kinds.Network()),
		newRm(env),
	)
}
