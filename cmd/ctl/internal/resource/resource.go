// Package resource holds the commands for objects of the users' own kinds: ctl resource.
package resource

import (
	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/kinds"
)

// New returns the command "resource".
func New(env *command.Env) *cobra.Command {
	cmd := command.Group("resource", "Manage resources", append(command.Verbs(env, kinds.Resource()), newApply(env))...)
	cmd.Long = `Manage resources, which are objects of your own kinds.

A command takes the name of a resource as KIND/NAME, which it splits at the first slash. NAME alone
is enough if it contains no slash and no other kind has it.`
	cmd.Example = `  ctl resource apply -f widgets.yml
  ctl resource ls -l .kind=widget --sort name
  ctl resource history widget/a`
	return cmd
}
