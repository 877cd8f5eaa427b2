// Package usage checks the arguments of a command, and writes the parts of its help that are the same for every kind of object.
// The parts that managerd shares are in package commandline.
package usage

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/internal/cli"
	"holdfast/internal/cli/commandline"
)

// Group returns a command that only has subcommands.
func Group(name, short string, commands ...*cobra.Command) *cobra.Command {
	return suggestions().Group(name, short, commands...)
}

// NoArgs accepts no arguments.
func NoArgs(cmd *cobra.Command, args []string) error { return commandline.NoArgs(cmd, args) }

// ExactArgs requires n arguments.
func ExactArgs(n int) cobra.PositionalArgs { return commandline.ExactArgs(n) }

// MinArgs requires at least n arguments.
func MinArgs(n int) cobra.PositionalArgs { return commandline.MinArgs(n) }

// MaxArgs accepts at most n arguments.
func MaxArgs(n int) cobra.PositionalArgs { return commandline.MaxArgs(n) }

// Args requires least to most arguments.
func Args(least, most int) cobra.PositionalArgs { return commandline.Args(least, most) }

// FlagError returns a usage error for a flag that cobra could not parse.
func FlagError(cmd *cobra.Command, err error) error {
	explained := suggestions().FlagError(cmd, err)

	// The data of a secret may have been given in place of its file, and may begin with a hyphen.
	takesSecret := cmd.HasParent() && cmd.Parent().Name() == "secret" && strings.Contains(cmd.Use, "FILE")
	_, isUnknown := errors.AsType[*pflag.NotExistError](err)
	_, isMalformed := errors.AsType[*pflag.InvalidSyntaxError](err)
	mayShowSecret := takesSecret && (isUnknown || isMalformed)
	if e, ok := errors.AsType[*cli.UsageError](explained); ok && mayShowSecret {
		e.Msg = "an argument is not a known flag; it is not shown, in case it is the secret's data"
	}
	return explained
}
