// Package config holds the commands that manage configs: ctl config.
package config

import (
	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/data"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/internal/model/kinds"
)

// New returns the command "config" with its subcommands.
func New(env *command.Env) *cobra.Command {
	return usage.Group("config", "Manage configs",
		append(verbs.All(env, kinds.Config()), newCreate(env), data.NewRotate(env, kinds.Config()))...,
	)
}
