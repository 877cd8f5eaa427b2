package manualtest

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/commandline"
)

// This file makes the page of a program from its cobra commands. The man pages are built from that page, so only what must not reflow is
// in code blocks.

// CommandPage returns the Markdown for a program and all its commands that are not hidden.
func CommandPage(root *cobra.Command) string {
	var b strings.Builder
	fmt.Fprintf(&b, "# %s\n\n<!-- Generated from the commands' help by make generate. -->\n", root.Name())
	writeCommand(&b, root)
	return b.String()
}

func writeCommand(b *strings.Builder, cmd *cobra.Command) {
	if cmd.HasParent() {
		fmt.Fprintf(b, "\n## %s\n", cmd.CommandPath())
	}
	fmt.Fprintf(b, "\n%s.\n", escape(cmd.Short))
	writeCode(b, strings.Join(commandline.UsageLines(cmd), "\n"))
	for _, list := range commandline.CommandLists(cmd) {
		writeList(b, list)
	}

	if cmd.Long != "" && cmd.Long != cmd.Short {
		writeProse(b, cmd.Long)
	}
	if cmd.HasExample() {
		b.WriteString("\n**Examples**\n")
		writeCode(b, cmd.Example)
	}
	writeList(b, commandline.FlagList("Flags", cmd.LocalFlags()))

	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			writeCommand(b, sub)
		}
	}
}

func writeProse(b *strings.Builder, text string) {
	inList := false
	for _, block := range commandline.Blocks(text) {
		isItem := block.Marker != ""
		switch {
		case block.Verbatim:
			writeCode(b, block.Text)
		case isItem && inList:
			fmt.Fprintf(b, "%s%s\n", strings.TrimLeft(block.Marker, " "), escape(block.Text))
		default:
			fmt.Fprintf(b, "\n%s%s\n", strings.TrimLeft(block.Marker, " "), escape(block.Text))
		}
		inList = isItem
	}
}

func writeList(b *strings.Builder, list commandline.List) {
	if len(list.Entries) == 0 {
		return
	}
	fmt.Fprintf(b, "\n**%s**\n\n", list.Title)
	for _, e := range list.Entries {
		fmt.Fprintf(b, "* `%s`: %s\n", strings.TrimSpace(e.Name), escape(e.Text))
	}
}

func writeCode(b *strings.Builder, text string) { fmt.Fprintf(b, "\n```text\n%s\n```\n", text) }

// escape keeps Markdown from interpreting plain text.
func escape(text string) string {
	return regexp.MustCompile("[\\\\`*_\\[<~&]").ReplaceAllString(text, `\$0`)
}
