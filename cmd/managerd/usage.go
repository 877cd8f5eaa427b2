package main

import "holdfast/internal/cli/commandline"

// layout says under which titles the help lists the commands. A command that is missing here is listed under "Other commands".
func layout() commandline.Layout {
	return commandline.Layout{"managerd": {
		{Title: "Run a manager", Commands: []string{"dev", "init", "join", "run"}},
		{Title: "Check and recover", Commands: []string{"force-new-cluster", "migrate", "reinstate", "restore", "verify"}},
		{Title: "Move from or to Docker Swarm", Commands: []string{"export-swarm", "follow", "hand-back", "inspect-swarm", "take-over"}},
	}}
}

// suggestions says what managerd suggests for an unknown command. The commands that recover or move a cluster are never suggested.
func suggestions() commandline.Suggestions {
	return commandline.Suggestions{
		ReadOnly: []string{"inspect-swarm", "verify", "version"},
		Common:   []string{"dev", "init", "join", "run"},
		Instead: map[string]string{
			"backup": "use ctl cluster snapshot save",
			"status": "use ctl cluster status",
		},
	}
}
