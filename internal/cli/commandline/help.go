package commandline

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/internal/cli"
)

// indent comes before each entry of a list, and between its name and its description.
const indent = "  "

// SetHelp gives a program its help. Call it after all commands have been added.
func SetHelp(root *cobra.Command, layout Layout) {
	layout.apply(root)

	show := func(cmd *cobra.Command) error {
		out := cmd.OutOrStdout()
		_, err := io.WriteString(out, Help(cmd, widthOf(out)))
		return err
	}
	root.SetUsageFunc(show)
	root.SetHelpFunc(func(cmd *cobra.Command, _ []string) {
		if err := show(cmd); err != nil {
			cmd.PrintErrln(err)
		}
	})
}

func widthOf(out io.Writer) int { return cli.Streams{Out: out}.Width() }

// Help returns the help of a command for a terminal of some width.
func Help(cmd *cobra.Command, width int) string {
	parts := []string{overview(cmd, width)}
	switch {
	case runs(cmd):
		parts = append(parts, reflow(cmp.Or(cmd.Long, cmd.Short+"."), width))
	case cmd.Long != "": // the summary of a group would add nothing to its list of commands
		parts = append(parts, reflow(cmd.Long, width))
	}
	if cmd.HasExample() {
		parts = append(parts, "Examples:\n"+cmd.Example+"\n")
	}

	if runs(cmd) || !cmd.HasParent() {
		own := FlagList("Flags", cmd.LocalNonPersistentFlags())
		global := FlagList("Global flags", cmd.Root().PersistentFlags())
		parts = append(parts, formatLists(width, own)...)
		parts = append(parts, formatLists(width, global)...)
	}

	if cmd.HasAvailableSubCommands() {
		parts = append(parts, wrap("", fmt.Sprintf(`Run "%s COMMAND --help" for more information about a command.`, cmd.CommandPath()), width))
	}
	return strings.Join(parts, "\n")
}

// runs reports whether a command does something itself. It can have subcommands nevertheless.
func runs(cmd *cobra.Command) bool { return cmd.Runnable() && !isGroup(cmd) }

// UsageLines returns the ways to call a command.
func UsageLines(cmd *cobra.Command) (lines []string) {
	if runs(cmd) {
		lines = append(lines, cmd.UseLine())
	}
	if cmd.HasAvailableSubCommands() {
		lines = append(lines, cmd.CommandPath()+" COMMAND")
	}
	return lines
}

// overview returns the beginning of a command's help: its usage and its subcommands.
func overview(cmd *cobra.Command, width int) string {
	var usage strings.Builder
	label := "Usage: "
	for _, line := range UsageLines(cmd) {
		usage.WriteString(wrap(label, line, width))
		label = strings.Repeat(" ", len(label))
	}
	return strings.Join(append([]string{usage.String()}, formatLists(width, CommandLists(cmd)...)...), "\n")
}

// formatLists returns the text of each list that has entries. The descriptions of all lists begin in the same column.
func formatLists(width int, lists ...List) (texts []string) {
	// A few long names must not squeeze all descriptions, so such a name gets a line of its own.
	const gap = len(indent)
	maxColumn := width * 2 / 5
	column := 2 * gap
	for _, list := range lists {
		for _, e := range list.Entries {
			column = max(column, min(maxColumn, gap+columns(e.Name)+gap))
		}
	}

	for _, list := range lists {
		if len(list.Entries) == 0 {
			continue
		}
		var b strings.Builder
		b.WriteString(list.Title + ":\n")
		for _, e := range list.Entries {
			name := indent + e.Name
			if columns(name)+gap > column {
				b.WriteString(name + "\n")
				name = ""
			}
			b.WriteString(wrap(fmt.Sprintf("%-*s", column, name), e.Text, width))
		}
		texts = append(texts, b.String())
	}
	return texts
}
