// Package stack holds the commands that manage stacks, groups of objects that are deployed and removed together:
// ctl stack.
package stack

import (
	"strconv"

	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/stopping"
	"holdfast/internal/cli"
)

// namespace is the label with the name of the stack that an object belongs to.
const namespace = "com.docker.stack.namespace"

// New returns the command "stack" with its subcommands.
func New(env *command.Env) *cobra.Command {
	return usage.Group("stack", "Manage stacks",
		newDeploy(env),
		newLs(env),
		newServices(env),
		newPs(env),
		command.WithoutNames(newWhy(env)),
		newDescribe(env),
		newWait(env),
		newLogs(env),
		newHistory(env),
		newDiff(env),
		newGet(env),
		newRollback(env),
		newPromote(env),
		stopping.Stacks.NewStop(env),
		stopping.Stacks.NewStart(env),
		newRm(env),
		newConfig(env),
	)
}

// parseRelease returns the release number in the arguments NAME [RELEASE], or 0 if there is none.
func parseRelease(args []string) (uint64, error) {
	if len(args) < 2 {
		return 0, nil
	}
	n, err := strconv.ParseUint(args[1], 10, 64)
	if err != nil || n == 0 {
		return 0, cli.Usagef("%q is not a release: it must be a number, 1 or higher", args[1])
	}
	return n, nil
}
