// Package volume holds the commands that manage cluster volumes: ctl volume.
package volume

import (
	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/listing"
	"holdfast/cmd/ctl/internal/past"
	"holdfast/cmd/ctl/internal/usage"
	"holdfast/cmd/ctl/internal/verbs"
	"holdfast/internal/kinds"
)

// New returns the command "volume" with its subcommands.
func New(env *command.Env) *cobra.Command {
	k := kinds.Volume()
	return usage.Group("volume", "Manage cluster volumes",
		newCreate(env),
		newUpdate(env),
		listing.Ls{Kind: k, Print: printVolumes}.New(env),
		verbs.NewInspect(env, k),
		past.NewHistory(env, k),
		past.NewDiff(env, k),
		past.NewRestore(env, k),
		newRm(env),
	)
}
