// Package commandlaws checks the rules that hold for every command of ctl and managerd.
//
//	commandlaws.Check(t, root)
package commandlaws

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/internal/cli/commandline"
)

// Check checks a command and all below it. It changes the values of their flags.
func Check(t *testing.T, cmd *cobra.Command) {
	t.Helper()
	checkDurations(t, cmd)
	checkAliases(t, cmd)
	checkHelp(t, cmd)
	for _, sub := range cmd.Commands() {
		Check(t, sub)
	}
}

// checkDurations checks that every duration flag accepts days and weeks.
func checkDurations(t *testing.T, cmd *cobra.Command) {
	t.Helper()
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() != "duration" {
			return
		}
		if err := f.Value.Set("1w1d12h"); err != nil || f.Value.String() != "204h0m0s" {
			t.Errorf("%s --%s 1w1d12h is %v (%v); declare the flag with duration.Var", cmd.CommandPath(), f.Name, f.Value, err)
		}
	})
}

// checkAliases checks that ls and rm also have their long names.
func checkAliases(t *testing.T, cmd *cobra.Command) {
	t.Helper()
	alias := map[string]string{"ls": "list", "rm": "remove"}[cmd.Name()]
	if alias == "" {
		return
	}

	// In "ctl cluster client-cert list", the last word has always been the name of a new certificate.
	aliasIsArgument := cmd.Parent().Use != cmd.Parent().Name()
	if !aliasIsArgument && !cmd.HasAlias(alias) {
		t.Errorf("%s lacks the alias %s", cmd.CommandPath(), alias)
	}
}

// checkHelp checks that the help begins with the usage, lists all subcommands, and fits a terminal. Only the lines of examples and tables
// may be wider.
func checkHelp(t *testing.T, cmd *cobra.Command) {
	t.Helper()
	verbatim := strings.Split(cmd.Example, "\n")
	for _, block := range commandline.Blocks(cmd.Long) {
		if block.Verbatim {
			verbatim = append(verbatim, strings.Split(block.Text, "\n")...)
		}
	}

	for _, width := range []int{80, 120} {
		help := commandline.Help(cmd, width)
		if !strings.HasPrefix(help, "Usage: "+cmd.CommandPath()) {
			t.Errorf("the help of %s does not begin with its usage", cmd.CommandPath())
		}
		for _, sub := range cmd.Commands() {
			if sub.IsAvailableCommand() && !strings.Contains(help, "\n  "+sub.Name()+" ") {
				t.Errorf("the help of %s does not list %s", cmd.CommandPath(), sub.Name())
			}
		}
		for line := range strings.SplitSeq(help, "\n") {
			if utf8.RuneCountInString(line) > width && !slices.Contains(verbatim, line) {
				t.Errorf("the help of %s is wider than %d columns: %q", cmd.CommandPath(), width, line)
			}
		}
	}
}
