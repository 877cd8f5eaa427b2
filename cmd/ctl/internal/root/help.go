package root

import "holdfast/internal/cli/commandline"

// help describes what all commands have in common. Its tables fit into 80 columns.
const help = `Manage a Holdfast cluster: its services, stacks, networks, secrets, configs and nodes.

NAME|ID stands for an object's name, its ID, or a unique prefix of its ID. A duration is written as 90s, 1h30m, 30d or 2w.

-o prints objects in the format of Holdfast's API. With go-template=TEMPLATE, the template receives the output of
-o json. --format prints objects as docker does. Templates can use the functions json, join, split, upper, lower,
title, pad and truncate. With ls and ps, --format has these placeholders:
  services  .ID .Name .Mode .Replicas .Image .Ports
  tasks     .ID .Name .Image .Node .DesiredState .CurrentState .Error
            .Ports
  nodes     .ID .Self .Hostname .Status .Availability .ManagerStatus
            .EngineVersion .TLSStatus
  networks  .ID .Name .Driver .Scope .IPv4 .IPv6 .Internal .CreatedAt
            .Labels, .Label "KEY"
  secrets   .ID .Name .Driver .CreatedAt .UpdatedAt .Labels, .Label "KEY"
  configs   .ID .Name .CreatedAt .UpdatedAt .Labels, .Label "KEY"
  stacks    .Name .Services

A table is shortened to fit a terminal, unless you pass --no-trunc or -o wide. In a pipe, it is never shortened.

Text files can be UTF-8, or UTF-16 with a byte order mark, and have at most 4 MiB. Whitespace around tokens,
passphrases and keys is ignored. The data of secrets and configs is read byte for byte.

Exit codes:
  0  success, including a watch that is interrupted or reaches its
     --timeout
  1  any failure that is not listed below
  2  wrong usage
  4  not allowed
  5  no manager or no leader answered in time, or it is unknown whether
     the change was made
  6  conflict: the object exists, is in use or was changed concurrently
  7  not found
diff commands exit with 0 for no differences, 1 for differences, 2 for wrong usage and 8 for any other error.`

// layout says under which titles the help lists the commands. A command that is missing here is listed under "Other commands".
func layout() commandline.Layout {
	return commandline.Layout{
		"ctl": {
			{Title: "Deploy", Commands: []string{"config", "local-volume", "network", "secret", "service", "stack", "volume"}},
			{Title: "Diagnose", Commands: []string{"diff", "release", "task", "ui", "watch"}},
			{Title: "Cluster", Commands: []string{"cluster", "context", "member", "node", "swarm"}},
			{Title: "Store", Commands: []string{"extension", "lock", "resource"}},
		},
		"ctl service": {
			{Title: "Deploy", Commands: []string{"create", "home", "move", "rebalance", "restart", "rm", "scale", "start", "stop", "update"}},
			{Title: "Control updates", Commands: []string{"pause", "promote", "restore", "resume", "rollback", "wait"}},
			{Title: "Diagnose", Commands: []string{"describe", "diff", "history", "inspect", "logs", "ls", "ps", "runs", "why"}},
			{Title: "Work in containers", Commands: []string{"cp", "exec", "run", "stats", "top"}},
		},
		"ctl stack": {
			{Title: "Deploy", Commands: []string{"config", "deploy", "promote", "rm", "rollback", "start", "stop", "wait"}},
			{Title: "Diagnose", Commands: []string{"describe", "diff", "get", "history", "logs", "ls", "ps", "services", "why"}},
		},
		"ctl resource": {
			{Title: "Read", Commands: []string{"get", "inspect", "kinds", "ls", "wait"}},
			{Title: "Change", Commands: []string{"apply", "edit", "patch", "release", "rm", "schema", "index", "max-versions"}},
			{Title: "Look back", Commands: []string{"diff", "history", "restore"}},
		},
		"ctl cluster": {
			{Title: "Diagnose", Commands: []string{"diff", "history", "inspect", "status", "support"}},
			{Title: "Maintain", Commands: []string{"compact", "hand-back", "snapshot", "update"}},
			{Title: "Control access", Commands: []string{"ca", "client-cert", "token", "unlock", "unlock-key"}},
		},
		"ctl node": {
			{Title: "Diagnose", Commands: []string{"describe", "diff", "history", "inspect", "ls", "ps"}},
			{Title: "Maintain", Commands: []string{"activate", "demote", "drain", "promote", "update"}},
			{Title: "Add and remove", Commands: []string{"join-engine", "leave-engine", "replace", "rm"}},
		},
	}
}
