package usage

import (
	"slices"

	"github.com/spf13/cobra"
)

// changesNothing reports whether a command may be suggested for a mistyped one. People run a suggestion without reading its help, and a
// similar name can mean something very different. A new command is not suggested until it is listed here.
func changesNothing(cmd *cobra.Command) bool {
	isOnlyGroup := cmd.HasSubCommands() && !cmd.HasAvailableLocalFlags()
	return isOnlyGroup || slices.Contains([]string{
		"completion", "config", "diff", "get", "history", "inspect", "logs", "ls", "ps", "runs", "services", "stats", "status", "top", "ui",
		"version", "watch", "why",
	}, cmd.Name())
}

// elsewhere names our command for one that a user of docker looks for, or returns "". name is what was typed after a group.
func elsewhere(group *cobra.Command, name string) string {
	if group.HasParent() {
		name = group.Name() + " " + name
	}
	return map[string]string{
		"exec":             "use ctl service exec SERVICE[.SLOT] COMMAND",
		"cp":               "use ctl service cp SERVICE[.SLOT]:PATH DESTINATION",
		"logs":             "use ctl service logs SERVICE, or ctl stack logs STACK",
		"ps":               "use ctl service ps SERVICE, ctl stack ps STACK, or ctl task ls",
		"events":           "use ctl watch",
		"info":             "use ctl cluster status",
		"backup":           "use ctl cluster snapshot save",
		"swarm join-token": "use ctl cluster token worker, or ctl cluster token manager",
	}[name]
}
