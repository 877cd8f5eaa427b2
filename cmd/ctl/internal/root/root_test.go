package root

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/cli/commandline"
)

// helpBelow returns the help of a command and of all below it.
func helpBelow(cmd *cobra.Command) string {
	all := []string{commandline.Help(cmd, 100)}
	for _, sub := range cmd.Commands() {
		all = append(all, helpBelow(sub))
	}
	return strings.Join(all, "\n")
}

func TestForBuildsOnlyTheNoun(t *testing.T) {
	for _, want := range New(&command.Env{}).Commands() {
		built := For(&command.Env{}, []string{want.Name(), "--help"}).Commands()
		if len(built) != 1 || helpBelow(built[0]) != helpBelow(want) {
			t.Errorf("ctl %s: got %d commands, want only this one, with the same help as in the whole tree", want.Name(), len(built))
		}
	}
}

func TestForBuildsEverythingWithoutANoun(t *testing.T) {
	want := helpBelow(New(&command.Env{}))
	for _, args := range [][]string{
		nil, {""}, {"--help"}, {"help", "service"}, {"servce", "ls"}, {"--context", "node", "service", "ls"}, {"__complete", "service", ""},
	} {
		if helpBelow(For(&command.Env{}, args)) != want {
			t.Errorf("%q: the tree is not the whole one", args)
		}
	}
}
