// Package network holds the commands that manage networks: ctl network.
package network

import (
	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/objects/listing"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/internal/model/kinds"
)

// New returns the command "network" with its subcommands.
func New(env *command.Env) *cobra.Command {
	return usage.Group("network", "Manage networks",
		newCreate(env),
		listing.Ls{Kind: kinds.Network(), Print: list, Computed: addressColumn}.New(env),
		verbs.NewInspect(env, kinds.Network()),
		past.NewHistory(env, kinds.Network()),
		past.NewDiff(env, kinds.Network()),
		past.NewRestore(env, kinds.Network(), past.AfterRestore{}),
		newRm(env),
	)
}
