package stack

import (
	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/internal/terminal/cli"
)

// newReplaced returns a hidden command that only says what replaces it. "export" and "import" moved releases between release drivers.
func newReplaced(verb, instead string) *cobra.Command {
	return &cobra.Command{
		Use:    verb,
		Short:  "Deprecated: " + instead,
		Hidden: true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return &cli.UsageError{Msg: cmd.CommandPath() + " was replaced: releases are now always stored in the cluster", Hint: instead}
		},
	}
}

func newExport() *cobra.Command {
	return newReplaced("export", `back up all releases with "ctl cluster snapshot save", or print one with "ctl stack get"; `+
		`for "managerd migrate --releases", export with the old ctl`)
}

func newImport() *cobra.Command {
	return newReplaced("import", `read an old export with "managerd migrate --releases FILE OLD NEW", or a backup with "managerd restore"`)
}

// checkArgs requires NAME, but also accepts the deprecated form NAME RELEASE in place of --to.
func (o *rollbackOptions) checkArgs(cmd *cobra.Command, args []string) (err error) {
	if len(args) != 2 || cmd.Flags().Changed("to") {
		return usage.ExactArgs(1)(cmd, args)
	}
	if o.to, err = parseRelease(args); err != nil {
		return err
	}
	cmd.PrintErrf("passing the release as an argument is deprecated: use --to %d\n", o.to)
	return nil
}
