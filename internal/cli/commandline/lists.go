package commandline

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Layout says under which titles the help lists commands. A key is the path of their parent, such as "ctl service". A command that is in
// no section is listed last, and a name for which there is no command is ignored.
type Layout map[string][]Section

// Section is a title with the names of its commands.
type Section struct {
	Title    string
	Commands []string
}

// apply records the sections in a command and all below it.
func (l Layout) apply(cmd *cobra.Command) {
	for _, section := range l[cmd.CommandPath()] {
		cmd.AddGroup(&cobra.Group{ID: section.Title, Title: section.Title})
		for _, sub := range cmd.Commands() {
			if slices.Contains(section.Commands, sub.Name()) {
				sub.GroupID = section.Title
			}
		}
	}

	for _, sub := range cmd.Commands() {
		l.apply(sub)
	}
}

// List is a list of commands or flags in the help.
type List struct {
	Title   string
	Entries []Entry
}

// Entry is a command or a flag with its description.
type Entry struct{ Name, Text string }

// CommandLists returns the visible subcommands of a command, with one list for each section that has any.
func CommandLists(cmd *cobra.Command) (lists []List) {
	rest := &cobra.Group{Title: "Commands"}
	if len(cmd.Groups()) > 0 {
		rest.Title = "Other commands"
	}

	for _, group := range append(slices.Clone(cmd.Groups()), rest) {
		list := List{Title: group.Title}
		for _, sub := range cmd.Commands() {
			if sub.IsAvailableCommand() && sub.GroupID == group.ID {
				list.Entries = append(list.Entries, Entry{Name: sub.Name(), Text: sub.Short})
			}
		}
		if len(list.Entries) > 0 {
			lists = append(lists, list)
		}
	}
	return lists
}

// FlagList returns the visible flags of a set. Their names are padded at the front, so that the long forms line up.
func FlagList(title string, flags *pflag.FlagSet) List {
	list := List{Title: title}
	flags.VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			list.Entries = append(list.Entries, flagEntry(*f))
		}
	})
	return list
}

// flagEntry lets pflag describe a flag, because only pflag knows how to show the placeholders and the defaults of all its types.
func flagEntry(f pflag.Flag) Entry {
	// pflag omits a default of zero only for its own type of duration.
	if f.Value.Type() == "duration" && f.DefValue == "0s" {
		f.DefValue = ""
	}
	alone := pflag.NewFlagSet("", pflag.ContinueOnError)
	alone.AddFlag(&f)
	line := strings.TrimPrefix(alone.FlagUsages(), indent)

	const gap = "   " // between the name and the description
	start := strings.Index(line, "--")
	name, text, _ := strings.Cut(line[start:], gap)
	return Entry{Name: line[:start] + name, Text: strings.TrimSpace(text)}
}
