package ui

import (
	"slices"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/contexts"
)

// targetFlags returns the flags that make ctl call the same cluster. They name a remote context even if it is the current one, because
// the user may switch to another context while the web UI stays open.
func targetFlags(env *command.Env, context string) []string {
	flags := env.TargetFlags()
	isRemote := context != "" && context != contexts.Local
	if isRemote && !slices.Contains(flags, "--context") {
		return append([]string{"--context", context}, flags...)
	}
	return flags
}
