package usage

import "holdfast/internal/cli/commandline"

// suggestions says what ctl suggests for an unknown command. A new command is not suggested until it is listed here.
func suggestions() commandline.Suggestions {
	return commandline.Suggestions{
		ReadOnly: []string{
			"completion", "config", "describe", "diff", "get", "history", "inspect", "logs", "ls", "ps", "runs", "services", "stats",
			"status", "top", "ui", "version", "wait", "watch", "why",
		},
		Common: []string{"create", "deploy", "scale", "update"},
		Instead: map[string]string{
			"exec":             "use ctl service exec SERVICE[.SLOT] COMMAND",
			"cp":               "use ctl service cp SERVICE[.SLOT]:PATH DESTINATION",
			"logs":             "use ctl service logs SERVICE, or ctl stack logs STACK",
			"ps":               "use ctl service ps SERVICE, ctl stack ps STACK, or ctl task ls",
			"events":           "use ctl watch",
			"info":             "use ctl cluster status",
			"status":           "use ctl cluster status",
			"backup":           "use ctl cluster snapshot save",
			"service status":   "use ctl service why SERVICE",
			"stack status":     "use ctl stack why STACK",
			"swarm join-token": "use ctl cluster token worker, or ctl cluster token manager",
		},
	}
}
