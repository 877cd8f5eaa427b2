package resource

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

func newMaxVersions(env *command.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "max-versions [flags] KIND NUMBER|default",
		Short: "Limit the earlier versions that the resources of a kind keep",
		Long: `Limit the earlier versions that each resource of a kind keeps. A resource loses its surplus versions at its next change.
The limit of "ctl cluster update --history-versions" still applies.`,
		Example: "  ctl resource max-versions heartbeat 1",
		Args:    usage.ExactArgs(2),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		versions, err := parseMaxVersions(args[1])
		if err != nil {
			return err
		}
		return env.Run(func(ctx context.Context, c *client.Client, _ []string) error {
			e, err := c.SetMaxVersions(ctx, args[0], versions)
			if err != nil {
				return err
			}
			if versions == 0 {
				return command.PrintDone(env, kinds.Extension(), e, "The resources of %s now keep as many versions as the cluster allows.")
			}
			return command.PrintDone(env, kinds.Extension(), e, "Limited the earlier versions of each resource of %s to "+args[1]+".")
		})(cmd, args)
	}
	return cmd
}

// parseMaxVersions returns 0 for the default. It refuses the number 0, with which a user would mean that no version is kept.
func parseMaxVersions(text string) (uint64, error) {
	if text == "default" {
		return 0, nil
	}
	versions, err := strconv.ParseUint(text, 10, 64)
	if err != nil || versions == 0 {
		return 0, &cli.UsageError{Msg: fmt.Sprintf("%q is not a number of versions", text), Hint: `give a number of at least 1, or "default"`}
	}
	return versions, nil
}
