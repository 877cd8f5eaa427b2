package ui

import (
	"slices"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/contexts"
)

// contextOf returns the name of the context that ctl uses, or "" if a socket or an address was given instead.
func contextOf(env *command.Env) (string, error) {
	flags := map[string]string{}
	for pair := range slices.Chunk(env.TargetFlags(), 2) {
		flags[pair[0]] = pair[1]
	}
	socket, _ := env.Lookup("CTL_SOCKET")
	name, _ := env.Lookup("CTL_CONTEXT")
	switch {
	case flags["--addr"] != "", flags["--socket"] != "":
		return "", nil
	case flags["--context"] != "":
		return flags["--context"], nil
	case socket != "":
		return "", nil
	case name != "":
		return name, nil
	}
	return env.Contexts().Current()
}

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
