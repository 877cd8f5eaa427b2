// Package resource holds the commands for objects of the users' own kinds: ctl resource.
package resource

import (
	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/internal/model/kinds"
)

// New returns the command "resource".
func New(env *command.Env) *cobra.Command {
	k := kinds.Resource()
	cmd := usage.Group("resource", "Manage resources",
		newLs(env), newKinds(env), newGet(env), verbs.NewInspect(env, k), newWait(env),
		newApply(env), newEdit(env), newPatch(env), newRm(env), newRelease(env), newSchema(env), newIndex(env), newMaxVersions(env),
		past.NewHistory(env, k), past.NewDiff(env, k), past.NewRestore(env, k, past.AfterRestore{}),
	)
	cmd.Long = `Manage resources, which are objects of user-defined kinds.

Specify a resource as KIND/NAME. The first slash separates the kind from the name. You can omit KIND/ if the name
contains no slash and no resource of another kind has the same name.`
	cmd.Example = `  ctl resource apply -f widgets.yml
  ctl resource ls widget
  ctl resource history widget/a`
	return cmd
}
