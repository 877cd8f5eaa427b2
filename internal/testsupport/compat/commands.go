package compat

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Commands describes a command and its subcommands for Check. Hidden ones count, because they still work.
func Commands(cmd *cobra.Command) []string {
	path := cmd.CommandPath()
	lines := []string{path}
	for _, alias := range cmd.Aliases {
		lines = append(lines, path+": alias "+alias)
	}
	describe := func(f *pflag.Flag) {
		lines = append(lines, fmt.Sprintf("%s: --%s %s, default %q", path, f.Name, f.Value.Type(), f.DefValue))
		// These have lines of their own, so that a flag can gain them later.
		if f.Shorthand != "" {
			lines = append(lines, fmt.Sprintf("%s: --%s is also -%s", path, f.Name, f.Shorthand))
		}
		if f.NoOptDefVal != "" && f.Value.Type() != "bool" {
			lines = append(lines, fmt.Sprintf("%s: --%s alone means %q", path, f.Name, f.NoOptDefVal))
		}
	}
	cmd.LocalFlags().VisitAll(describe)
	if cmd.Runnable() || !cmd.HasSubCommands() { // a new local flag could shadow a global one
		cmd.InheritedFlags().VisitAll(describe)
	}
	for _, sub := range cmd.Commands() {
		lines = append(lines, Commands(sub)...)
	}
	return lines
}

// CheckHelp fails the test for each flag that the help of its command does not list. help runs the program
// with some arguments, and returns what it prints.
func CheckHelp(t testing.TB, cmd *cobra.Command, help func(args ...string) string) {
	t.Helper()
	if cmd.Hidden {
		return
	}
	text := help(append(strings.Fields(cmd.CommandPath())[1:], "--help")...)
	check := func(f *pflag.Flag) {
		listed := regexp.MustCompile(`(?m)^ +(-\w, )?--` + regexp.QuoteMeta(f.Name) + `[ \[]`).MatchString(text)
		if !listed {
			t.Errorf("%s --help does not list --%s", cmd.CommandPath(), f.Name)
		}
	}
	cmd.LocalFlags().VisitAll(check)
	if cmd.HasAvailableLocalFlags() || !cmd.HasSubCommands() { // a group only names its commands
		cmd.InheritedFlags().VisitAll(check)
	}
	for _, sub := range cmd.Commands() {
		CheckHelp(t, sub, help)
	}
}
