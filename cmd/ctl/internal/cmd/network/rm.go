package network

import (
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

func newRm(env *command.Env) *cobra.Command {
	cmd := verbs.NewRm(env, kinds.Network())
	force, remove := cmd.Flags().BoolP("force", "f", false, "do not fail if a network does not exist"), cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		err := remove(cmd, args)
		all, ok := errors.AsType[cli.Errors](err)
		if !ok || !*force {
			return err
		}
		all = slices.DeleteFunc(all, func(err error) bool { return errkind.Is(err, errkind.NotFound) })
		if len(all) > 0 {
			return all
		}
		return nil
	}
	return cmd
}
