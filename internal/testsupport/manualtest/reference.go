package manualtest

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// This file writes and checks the generated pages of the manual. It makes the page of a command line from its cobra commands, and
// the man pages are built from that page.

// UpdateVariable makes CheckCommands and CheckText write the page, if it is set in the environment.
const UpdateVariable = "HOLDFAST_UPDATE_REFERENCE"

// CheckCommands fails if a file is not the page of a program.
func CheckCommands(t *testing.T, root *cobra.Command, file string) {
	t.Helper()
	CheckText(t, CommandPage(root), file)
}

// CheckText fails if a file does not have the wanted text. Call it from a test named TestReference, which make generate and make lint run.
func CheckText(t *testing.T, want, file string) {
	t.Helper()
	if os.Getenv(UpdateVariable) != "" {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil { //nolint:gosec // it is part of the manual
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("%s is out of date (%v); run make generate", file, err)
	}
}

// CommandPage returns the Markdown for a program and all its commands that are not hidden.
func CommandPage(root *cobra.Command) string {
	var b strings.Builder
	fmt.Fprintf(&b, "# %s\n\n<!-- Generated from the commands' help by make generate. -->\n", root.Name())
	section(&b, root)
	return b.String()
}

func section(b *strings.Builder, cmd *cobra.Command) {
	if cmd.HasParent() {
		fmt.Fprintf(b, "\n## %s\n", cmd.CommandPath())
	}
	fmt.Fprintf(b, "\n%s.\n", cmd.Short)
	text := cmd.UseLine()
	if cmd.Long != "" && cmd.Long != cmd.Short {
		text += "\n\n" + strings.TrimSpace(cmd.Long)
	}
	if cmd.Example != "" {
		text += "\n\nExamples:\n" + cmd.Example
	}
	flags := cmd.LocalFlags()
	if flags.HasAvailableFlags() {
		const width = 120
		text += "\n\nFlags:\n" + strings.TrimRight(flags.FlagUsagesWrapped(width), "\n")
	}
	if isGroup := cmd.HasParent() && cmd.HasAvailableSubCommands() && cmd.Long == "" && !flags.HasAvailableFlags(); !isGroup {
		fmt.Fprintf(b, "\n```text\n%s\n```\n", text)
	}
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			section(b, sub)
		}
	}
}
