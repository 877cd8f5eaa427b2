// Package volume holds the commands that manage cluster volumes: ctl volume.
package volume

import (
	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/kinds"
)

// New returns the command "volume" with its subcommands.
func New(env *command.Env) *cobra.Command {
	k := kinds.Volume()
	return command.Group("volume", "Manage cluster volumes",
		newCreate(env),
		newUpdate(env),
		command.NewLs(env, k),
		command.NewInspect(env, k),
		command.NewHistory(env, k),
		command.NewDiff(env, k),
		command.NewRestore(env, k),
		newRm(env),
	)
}
