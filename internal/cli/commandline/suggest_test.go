package commandline

import (
	"errors"
	"testing"

	"github.com/spf13/cobra"

	"holdfast/internal/cli"
)

func TestSuggestions(t *testing.T) {
	s := Suggestions{ReadOnly: []string{"history"}, Common: []string{"create"}, Instead: map[string]string{"info": "use app history"}}
	root := s.Group("app", "", leaf("history", ""), leaf("create", ""), leaf("drain", ""), s.Group("service", "", leaf("ls", "")))

	const none = `run "app --help" for usage`
	for typed, want := range map[string]string{
		"craete":  "did you mean create?",
		"creaet":  "did you mean create?",
		"creat":   "did you mean create?",
		"crate":   "did you mean create?",
		"creates": "did you mean create?",
		"creeate": "did you mean create?",
		"kreate":  "did you mean create?",
		"Create":  "did you mean create?",
		"crea":    none,
		"kreat":   none,
		"":        none,
		"darin":   none,
		"hitsroy": "did you mean history?",
		"servcie": "did you mean service?",
		"info":    "use app history",
	} {
		e, ok := errors.AsType[*cli.UsageError](s.NoUnknownCommand(root, []string{typed}))
		if !ok || e.Hint != want {
			t.Errorf("%q: got %#v, want the hint %q", typed, e, want)
		}
	}
}

func TestArgs(t *testing.T) {
	for _, c := range []struct {
		check cobra.PositionalArgs
		given int
		want  string // empty if the arguments are accepted
	}{
		{NoArgs, 0, ""},
		{NoArgs, 1, `"cp" takes 0 arguments, not 1`},
		{ExactArgs(1), 0, `"cp" takes 1 argument, not 0`},
		{MinArgs(2), 1, `"cp" takes at least 2 arguments, not 1`},
		{MinArgs(2), 9, ""},
		{MaxArgs(1), 2, `"cp" takes at most 1 argument, not 2`},
		{Args(1, 2), 2, ""},
		{Args(1, 2), 3, `"cp" takes 1 to 2 arguments, not 3`},
	} {
		var got, want cli.UsageError
		if e, ok := errors.AsType[*cli.UsageError](c.check(leaf("cp FROM TO", ""), make([]string, c.given))); ok {
			got = *e
		}
		if c.want != "" {
			want = cli.UsageError{Msg: c.want, Hint: "usage: cp FROM TO"}
		}
		if got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}
