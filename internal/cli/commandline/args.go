package commandline

import (
	"fmt"

	"github.com/spf13/cobra"

	"holdfast/internal/cli"
)

// unlimited stands for any number of arguments.
const unlimited = -1

// NoArgs accepts no arguments.
func NoArgs(cmd *cobra.Command, args []string) error { return Args(0, 0)(cmd, args) }

// ExactArgs requires n arguments.
func ExactArgs(n int) cobra.PositionalArgs { return Args(n, n) }

// MinArgs requires at least n arguments.
func MinArgs(n int) cobra.PositionalArgs { return Args(n, unlimited) }

// MaxArgs accepts at most n arguments.
func MaxArgs(n int) cobra.PositionalArgs { return Args(0, n) }

// Args requires least to most arguments. Its error does not repeat the arguments, because one of them may be a secret.
func Args(least, most int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		tooMany := most != unlimited && len(args) > most
		if len(args) >= least && !tooMany {
			return nil
		}
		return &cli.UsageError{
			Msg:  fmt.Sprintf("%q takes %s, not %d", cmd.CommandPath(), describeCount(least, most), len(args)),
			Hint: "usage: " + cmd.UseLine(),
		}
	}
}

func describeCount(least, most int) string {
	switch {
	case most == unlimited:
		return "at least " + arguments(least)
	case most == least:
		return arguments(most)
	case least == 0:
		return "at most " + arguments(most)
	}
	return fmt.Sprintf("%d to %s", least, arguments(most))
}

func arguments(n int) string {
	if n == 1 {
		return "1 argument"
	}
	return fmt.Sprintf("%d arguments", n)
}
