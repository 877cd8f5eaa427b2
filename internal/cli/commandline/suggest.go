package commandline

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
)

// Suggestions says which commands a program may suggest for an unknown one. People run a suggestion without reading its help, and a similar
// name can mean something very different. So a command that is not listed here is never suggested, unless it only groups other commands.
type Suggestions struct {
	// ReadOnly names the commands that change nothing. They are suggested for any similar word.
	ReadOnly []string
	// Common names the commands that change something, but are suggested for a word with a single typing error.
	Common []string
	// Instead has hints for commands that people expect, but that do not exist. A key is such a command without the program's name.
	Instead map[string]string
}

// groupAnnotation marks a command that does nothing itself.
const groupAnnotation = "only-subcommands"

// Group returns a command that only has subcommands. Without one, it lists them on standard error, and fails with a usage error.
func (s Suggestions) Group(name, short string, commands ...*cobra.Command) *cobra.Command {
	group := &cobra.Command{Use: name, Short: short, Args: cobra.ArbitraryArgs, Annotations: map[string]string{groupAnnotation: "true"}}
	group.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 {
			return s.NoUnknownCommand(cmd, args)
		}
		cmd.PrintErrln(overview(cmd, widthOf(cmd.ErrOrStderr())))
		return usageError(cmd, "%q needs a command", cmd.CommandPath())
	}
	group.AddCommand(commands...)
	return group
}

func isGroup(cmd *cobra.Command) bool { return cmd.Annotations[groupAnnotation] != "" }

// NoUnknownCommand checks the arguments of a command that has subcommands. It accepts none, since an argument is an unknown subcommand.
func (s Suggestions) NoUnknownCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}

	typed := args[0]
	_, path, _ := strings.Cut(cmd.CommandPath()+" "+typed, " ")
	e := usageError(cmd, "unknown command %q for %q", typed, cmd.CommandPath())
	e.Hint = cmp.Or(s.Instead[path], display.DidYouMean(typed, s.candidates(cmd, typed)), e.Hint)
	return e
}

// candidates returns the names of the subcommands that may be suggested for a word.
func (s Suggestions) candidates(cmd *cobra.Command, typed string) (names []string) {
	for _, sub := range cmd.Commands() {
		switch name := sub.Name(); {
		case !sub.IsAvailableCommand():
		case isGroup(sub) || slices.Contains(s.ReadOnly, name):
			names = append(append(names, name), sub.Aliases...)
		case slices.Contains(s.Common, name) && hasAtMostOneError(strings.ToLower(typed), name):
			names = append(names, name)
		}
	}
	return names
}

// hasAtMostOneError reports whether two words differ at most by one added, missing or wrong letter, or by two swapped neighbors.
func hasAtMostOneError(typed, name string) bool {
	for typed != "" && name != "" && typed[0] == name[0] {
		typed, name = typed[1:], name[1:]
	}
	if typed == "" || name == "" {
		return len(typed)+len(name) <= 1
	}

	isSwap := len(name) > 1 && typed == name[1:2]+name[:1]+name[2:]
	return isSwap || typed[1:] == name || typed == name[1:] || typed[1:] == name[1:]
}

// FlagError returns a usage error for a flag that cobra could not parse.
func (s Suggestions) FlagError(cmd *cobra.Command, err error) error {
	takesOnlyCommands := cmd.HasSubCommands() && cmd.Use == cmd.Name()
	if args := cmd.Flags().Args(); takesOnlyCommands && len(args) > 0 { // the flag belongs to a mistyped command
		return s.NoUnknownCommand(cmd, args)
	}

	e := usageError(cmd, "%v", cli.ExplainFlagError(err))
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		var known []string
		cmd.Flags().VisitAll(func(f *pflag.Flag) { known = append(known, "--"+f.Name) })
		e.Hint = cmp.Or(display.DidYouMean("--"+unknown.GetSpecifiedName(), known), e.Hint)
	}
	return e
}

func usageError(cmd *cobra.Command, format string, args ...any) *cli.UsageError {
	return &cli.UsageError{
		Msg:  fmt.Sprintf(format, args...),
		Hint: fmt.Sprintf("run %q for usage", cmd.CommandPath()+" --help"),
	}
}
