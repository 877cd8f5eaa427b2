// Package secret holds the commands that manage secrets: ctl secret.
package secret

import (
	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/data"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/internal/model/kinds"
)

// New returns the command "secret" with its subcommands.
func New(env *command.Env) *cobra.Command {
	return usage.Group("secret", "Manage secrets",
		append(verbs.All(env, kinds.Secret()), newCreate(env), data.NewRotate(env, kinds.Secret()))...,
	)
}
