// Package resource holds the commands for objects of the users' own kinds: ctl resource.
package resource

import (
	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/internal/model/kinds"
)

// New returns the command "resource".
func New(env *command.Env) *cobra.Command {
	cmd := usage.Group("resource", "Manage resources", append(verbs.All(env, kinds.Resource()), newApply(env), newSchema(env))...)
	cmd.Long = `Manage resources, which are objects of user-defined kinds.

Specify a resource as KIND/NAME. The first slash separates the kind from the name. You can omit KIND/ if the name
contains no slash and no resource of another kind has the same name.`
	cmd.Example = `  ctl resource apply -f widgets.yml
  ctl resource ls -l .kind=widget --sort name
  ctl resource history widget/a`
	return cmd
}
