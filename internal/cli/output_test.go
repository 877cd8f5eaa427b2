package cli_test

import (
	"encoding/json"
	"strings"
	"testing"

	"holdfast/internal/cli"
	"holdfast/internal/cli/holds"
)

func TestOutput(t *testing.T) {
	const id, name = "0123456789abcdefghij", "a-name-of-20-letters"
	const whole = "ID                     NAME\n" + id + "   " + name + "\n"
	for _, c := range []struct {
		output     string
		width      int
		name, want string
	}{
		{"table", 0, name, whole},
		{"table", 200, name, "ID             NAME\n0123456789ab   " + name + "\n"},
		{"table", 10, name, "ID            NAME\n0123456789ab  " + name + "\n"},
		{"wide", 25, name, whole},
		{"yaml", 0, "no", "- id: " + id + "\n  name: \"no\"\n"},
		{"yaml", 0, "a\x7f\u0085", "- id: " + id + "\n  name: \"a\\x7F\\N\"\n"},
		{"go-template={{range .}}{{.name}}{{end}}", 0, "\x1b[2J", "\x1b[2J\n"},
		{"go-template={{range .}}{{.name}}{{end}}", 2, "\x1b[2J", "\\x1b[2J\n"},
		{`go-template={{join (split "a,b" ",") "+"}}{{pad (upper "c") 1 2}}{{lower "D"}} {{title "e f"}} {{truncate "äöü" 2}} {{json "<"}}`, 0, "", "a+b C  d E F äö \"<\"\n"},
	} {
		var o cli.Output
		if err := o.Set(c.output); err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		p := cli.Printer{Out: &out, Format: o.Format, Style: o.Style, Width: c.width, Encode: json.Marshal}
		if err := cli.PrintList(p, view(), []thing{{id, c.name}}); err != nil || out.String() != c.want {
			t.Errorf("%s, width %d: got %q, %v, want %q", c.output, c.width, out.String(), err, c.want)
		}
	}
}

func TestExplanationsAreNotCut(t *testing.T) {
	v := view()
	v.Columns[1].Title, v.Columns[1].Holds = "ERROR", holds.Sentence
	for width, want := range map[int]string{
		21: "ID   ERROR\n1    no suitable node\n2\n",
		20: "ID\n1\n  no suitable node\n2\n",
	} {
		var out strings.Builder
		if err := cli.PrintList(cli.Printer{Out: &out, Width: width}, v, []thing{{"1", "no suitable node"}, {"2", ""}}); err != nil || out.String() != want {
			t.Errorf("width %d: got %q, %v, want %q", width, out.String(), err, want)
		}
	}
}
