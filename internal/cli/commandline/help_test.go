package commandline

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
)

func leaf(use, short string) *cobra.Command {
	return &cobra.Command{Use: use, Short: short, Run: func(*cobra.Command, []string) {}}
}

func TestHelp(t *testing.T) {
	create := leaf("create [flags] NAME", "Create a thing")
	create.Flags().BoolP("detach", "d", false, "do not wait")
	create.Flags().Int("a-very-long-name", 3, "number of things to create at once")
	create.Flags().Bool("old", false, "")
	create.Flags().Lookup("old").Hidden = true
	why := leaf("why", "Explain why a thing is not as it should be")
	root := Suggestions{}.Group("app", "Manage things", create, why, leaf("new", "Be new"))
	root.Long = "Manage all things."
	root.Example = "  app create --detach --a-very-long-name 5 thing"
	SetHelp(root, Layout{"app": {
		{Title: "Diagnose", Commands: []string{"why", "missing"}},
		{Title: "Empty", Commands: []string{"absent"}},
		{Title: "Deploy", Commands: []string{"create"}},
	}})

	for cmd, want := range map[*cobra.Command]string{
		root: `Usage: app COMMAND

Diagnose:
  why     Explain why a thing is not as
          it should be

Deploy:
  create  Create a thing

Other commands:
  new     Be new

Manage all things.

Examples:
  app create --detach --a-very-long-name 5 thing

Run "app COMMAND --help" for more
information about a command.
`,
		create: `Usage: app create [flags] NAME

Create a thing.

Flags:
      --a-very-long-name int
                number of things to
                create at once (default
                3)
  -d, --detach  do not wait
`,
	} {
		if diff := cmp.Diff(want, Help(cmd, 40)); diff != "" {
			t.Errorf("the help of %s (-want +got):\n%s", cmd.Name(), diff)
		}
	}
}

func TestReflow(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{"short lines are joined", "one\ntwo\n--three", "one two --three\n"},
		{"a line may fill the width", "123456789 123456 next", "123456789 123456\nnext\n"},
		{"letters are counted, not bytes", "……………………… ………………", "……………………… ………………\n"},
		{"a long word stays whole", "see /a/very/long/path/name now", "see\n/a/very/long/path/name\nnow\n"},
		{"a long list breaks after a comma", "as type=bind,source=A,target=B too", "as type=bind,\nsource=A,\ntarget=B too\n"},
		{"paragraphs stay apart", "one\n\ntwo", "one\n\ntwo\n"},
		{"a table stays as it is", "Is:\n  up  it runs on a node\n  no  not\nEnd.", "Is:\n  up  it runs on a node\n  no  not\nEnd.\n"},
		{"an item has a hanging indent", "  - one two three\n    four\n  - five\nsix", "  - one two\n    three four\n  - five\nsix\n"},
		{"an item can have a number", "  1. one two three", "  1. one two\n     three\n"},
	} {
		if got := reflow(c.text, 16); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
