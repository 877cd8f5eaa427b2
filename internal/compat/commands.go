package compat

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Commands describes a command and its subcommands for Check. Hidden and deprecated ones count, because they still work.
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
