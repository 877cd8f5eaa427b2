package node

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/departure"
	"holdfast/internal/model/kinds"
)

// confirmDepartures makes a command warn if it moves tasks away from their local volumes. On a terminal, it also asks, unless --yes is
// given. planned returns what the command does to each node in its arguments.
func confirmDepartures(env *command.Env, cmd *cobra.Command, planned func() (edit, error)) {
	var warnings []string
	var e edit
	run, look := cmd.RunE, env.Run(func(ctx context.Context, c *client.Client, args []string) error {
		for _, arg := range args {
			n, err := command.ResolveAs[*api.Node](ctx, c, kinds.Node(), arg)
			if err != nil { // the command itself reports the error
				continue
			}
			next := n.Copy()
			e.apply(&next.Spec)
			if isSame := next.Spec.Availability != api.NodeSpec_DRAIN && next.Spec.Annotations.Equal(&n.Spec.Annotations); isSame {
				continue
			}
			found, err := departure.FromNode(ctx, c, next)
			departure.Print(env, found, err)
			warnings = append(warnings, found...)
		}
		return nil
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) { // the question must not count towards --timeout
		if e, err = planned(); err != nil {
			return err
		}
		if err := look(cmd, args); err != nil {
			return err
		}
		if len(warnings) > 0 && env.Streams.InIsTerminal() {
			yes, _ := cmd.Flags().GetBool("yes") // the command has this flag
			if err := env.Ask(cmd.Context(), "Start these tasks without their data?", yes); err != nil {
				return err
			}
		}
		return run(cmd, args)
	}
}
