// Package containers is the group that reads what containers have printed and used, for the commands and the web UI. Running a command in
// a container is left to taskexec.
package containers
