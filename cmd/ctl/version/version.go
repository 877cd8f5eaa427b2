// Package version holds the command that shows the version of ctl: ctl version.
package version

import (
	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/internal/terminal/cli"
	"holdfast/internal/version"
)

// New returns the command "version".
func New(env *command.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Show the version of ctl",
		Args:  usage.NoArgs,
		RunE: env.RunOffline(func([]string) error {
			v := version.Read()
			p := env.Printer()
			switch p.Format {
			case cli.JSON:
				return p.JSON(v)
			case cli.ID, cli.Name:
				return env.Printf("%s", v.Version)
			}
			return cli.PrintTable(env.Streams.Out, []string{"CTL", "GO", "REVISION"},
				[][]string{{v.Version, v.GoVersion, v.Revision}})
		}),
	}
}

// AddFlag adds --version to ctl itself.
func AddFlag(env *command.Env, root *cobra.Command) {
	asked, otherwise := root.Flags().BoolP("version", "v", false, "print the version of ctl"), root.RunE
	root.RunE = func(cmd *cobra.Command, args []string) error {
		if *asked {
			return env.Printf("ctl version %s", version.Read().Version)
		}
		return otherwise(cmd, args)
	}
}
