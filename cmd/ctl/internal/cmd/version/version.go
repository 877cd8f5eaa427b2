// Package version holds the command that shows the versions of ctl and of the managers: ctl version.
package version

import (
	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/internal/cli"
	"holdfast/internal/host/version"
)

// New returns the command "version".
func New(env *command.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Show the versions of ctl and of the managers",
		Long: `Show the version of ctl. If a manager answers within a second, the versions of the managers follow on standard error.
With -q, or with a format other than a table, the command does not contact the cluster.`,
		Args: usage.NoArgs,
	}
	cmd.RunE = env.RunOffline(func([]string) error {
		v := version.Read()
		p := env.Printer()
		switch p.Format {
		case cli.JSON:
			return p.JSON(v)
		case cli.ID, cli.Name:
			return env.Printf("%s", v.Version)
		}

		err := cli.PrintTable(env.Streams.Out, []string{"CTL", "GO", "REVISION"}, [][]string{{v.Version, v.GoVersion, v.Revision}})
		if err == nil {
			noteManagers(env, cmd)
		}
		return err
	})
	return cmd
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
