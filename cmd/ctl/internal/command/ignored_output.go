package command

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/internal/cli"
)

// -o is a global flag, but not every command has each form of output. A command that lacks one says so, and goes on, because scripts may
// pass -o to all commands.

// The annotations of a command that ignores values of -o.
const (
	ignoredFormatsKey = "holdfast.ignored-formats"
	insteadKey        = "holdfast.instead"
)

// WithoutOutput marks a command whose output has only one form, and returns it. instead may name a command that has the other forms.
func WithoutOutput(cmd *cobra.Command, instead string) *cobra.Command {
	ignore(cmd, cli.Table, cli.JSON, cli.Name).Annotations[insteadKey] = instead
	return cmd
}

// WithoutJSON marks a command that prints only a name or a sentence, and returns it.
func WithoutJSON(cmd *cobra.Command) *cobra.Command { return ignore(cmd, cli.JSON) }

// WithoutNames marks a command that prints either text or a document, and returns it.
func WithoutNames(cmd *cobra.Command) *cobra.Command { return ignore(cmd, cli.Name) }

func ignore(cmd *cobra.Command, formats ...cli.Format) *cobra.Command {
	if cmd.Annotations == nil {
		cmd.Annotations = map[string]string{}
	}
	for _, format := range formats {
		cmd.Annotations[ignoredFormatsKey] += string(format) + " "
	}
	return cmd
}

// WarnOfIgnoredOutput warns if -o asks for a form that a command lacks. Run and its variants call it.
func (e *Env) WarnOfIgnoredOutput(cmd *cobra.Command) {
	if !slices.Contains(strings.Fields(cmd.Annotations[ignoredFormatsKey]), string(e.output.Format)) {
		return
	}

	advice := ""
	if instead := cmd.Annotations[insteadKey]; instead != "" {
		advice = "; for other forms, use: " + instead
	}
	e.Notef("warning: %q does not have this form of output, so -o has no effect%s", cmd.CommandPath(), advice)
}
