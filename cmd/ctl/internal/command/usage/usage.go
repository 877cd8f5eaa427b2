// Package usage checks the arguments of a command, and writes the parts of its help that are the same for every kind of object.
package usage

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/internal/terminal/cli"
	"holdfast/internal/terminal/display"
)

// Group returns a command that only has subcommands.
func Group(use, short string, commands ...*cobra.Command) *cobra.Command {
	g := &cobra.Command{Use: use, Short: short, Args: cobra.ArbitraryArgs, RunE: NeedsCommand}
	g.AddCommand(commands...)
	return g
}

// NeedsCommand returns the usage error of a group that was called without a subcommand, or with an unknown one.
func NeedsCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return usage(cmd, "%q needs a command", cmd.CommandPath())
	}
	var known []string
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() && changesNothing(sub) {
			known = append(append(known, sub.Name()), sub.Aliases...)
		}
	}
	e := usage(cmd, "unknown command %q for %q", args[0], cmd.CommandPath())
	e.Hint = cmp.Or(elsewhere(cmd, args[0]), display.DidYouMean(args[0], known), e.Hint)
	return e
}

// NoArgs accepts no arguments.
func NoArgs(cmd *cobra.Command, args []string) error { return between(cmd, args, 0, 0) }

// ExactArgs requires n arguments.
func ExactArgs(n int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error { return between(cmd, args, n, n) }
}

// MinArgs requires at least n arguments.
func MinArgs(n int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error { return between(cmd, args, n, -1) }
}

// MaxArgs accepts at most n arguments.
func MaxArgs(n int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error { return between(cmd, args, 0, n) }
}

// Args requires least to most arguments.
func Args(least, most int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error { return between(cmd, args, least, most) }
}

func between(cmd *cobra.Command, args []string, least, most int) error {
	if n := len(args); n >= least && (most < 0 || n <= most) {
		return nil
	}
	want := fmt.Sprintf("%d", least)
	switch {
	case most < 0:
		want = fmt.Sprintf("at least %d", least)
	case most != least && least > 0:
		want = fmt.Sprintf("%d to %d", least, most)
	case most != least:
		want = fmt.Sprintf("at most %d", most)
	}
	noun := "arguments"
	if want == "1" || want == "at least 1" || want == "at most 1" {
		noun = "argument"
	}
	return usage(cmd, "%q takes %s %s, not %d", cmd.CommandPath(), want, noun, len(args))
}

// FlagError returns a usage error for a flag that cobra could not parse.
func FlagError(cmd *cobra.Command, err error) error {
	if args := cmd.Flags().Args(); cmd.HasSubCommands() && len(args) > 0 { // the flag belongs to a mistyped command
		return NeedsCommand(cmd, args)
	}
	e := usage(cmd, "%v", cli.ExplainFlagError(err))
	unknown, isUnknown := errors.AsType[*pflag.NotExistError](err)
	_, isMalformed := errors.AsType[*pflag.InvalidSyntaxError](err)
	// The data of a secret may have been given in place of its file, and may begin with a hyphen.
	takesSecret := cmd.HasParent() && cmd.Parent().Name() == "secret" && strings.Contains(cmd.Use, "FILE")
	if takesSecret && (isUnknown || isMalformed) {
		e.Msg = "an argument is not a known flag; it is not shown, in case it is the secret's data"
	}
	if isUnknown {
		var known []string
		cmd.Flags().VisitAll(func(f *pflag.Flag) { known = append(known, "--"+f.Name) })
		e.Hint = cmp.Or(display.DidYouMean("--"+unknown.GetSpecifiedName(), known), e.Hint)
	}
	return e
}

func usage(cmd *cobra.Command, format string, args ...any) *cli.UsageError {
	return &cli.UsageError{
		Msg:  fmt.Sprintf(format, args...),
		Hint: fmt.Sprintf("run %q for usage", cmd.CommandPath()+" --help"),
	}
}
