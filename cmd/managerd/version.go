package main

import (
	"github.com/spf13/cobra"

	"holdfast/internal/cli/commandline"
	"holdfast/internal/host/version"
)

// versionCommand returns the command that prints the same as --version.
func (p *program) versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Show the version of managerd",
		Args:  commandline.NoArgs,
		Run:   func(*cobra.Command, []string) { p.printf("managerd version %s\n", versionText()) },
	}
}

// versionText returns the number of the version, and a line with the commit if that is known.
func versionText() string {
	build := version.Read()
	if build.Revision == "" {
		return build.Version
	}
	return build.Version + "\ncommit " + build.Revision
}
