package cli_test

import (
	"bytes"
	"os"
	"regexp"
	"testing"
	"unicode"

	"holdfast/internal/cli"
	"holdfast/internal/testsupport/prereq"
)

func TestColours(t *testing.T) {
	terminal, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	prereq.Need(t, err, "mount devpts, which provides terminals")
	defer terminal.Close()
	file, err := os.Create(t.TempDir() + "/out")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	toTerminal := cli.Streams{Out: terminal}
	for name, c := range map[string]struct {
		streams cli.Streams
		environ map[string]string
		want    bool
	}{
		"a terminal":         {toTerminal, map[string]string{"TERM": "xterm"}, true},
		"an empty NO_COLOR":  {toTerminal, map[string]string{"NO_COLOR": ""}, true},
		"NO_COLOR":           {toTerminal, map[string]string{"TERM": "xterm", "NO_COLOR": "1"}, false},
		"a terminal without": {toTerminal, map[string]string{"TERM": "dumb"}, false},
		"a file":             {cli.Streams{Out: file}, nil, false},
		"a buffer":           {cli.Streams{Out: &bytes.Buffer{}}, nil, false},
	} {
		lookup := func(name string) (string, bool) {
			value, ok := c.environ[name]
			return value, ok
		}
		if got := c.streams.Colours(lookup); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestPaint(t *testing.T) {
	if got := (cli.Printer{}).Paint(cli.Red, "a"); got != "a" {
		t.Errorf("without colours: %q", got)
	}
	if got := (cli.Printer{Colours: true}).Paint(cli.Red, "a"); got != "\x1b[31ma\x1b[0m" {
		t.Errorf("with colours: %q", got)
	}
}

func TestCleanKeepingColours(t *testing.T) {
	for line, want := range map[string]string{
		"plain\ttext ü":              "plain\ttext ü",
		"\x1b[1;31mred\x1b[0m":       "\x1b[1;31mred\x1b[0m\x1b[0m",
		"\x1b[2J\x1b[31":             `\x1b[2J\x1b[31`,
		"\x1b]0;title\a\rover\x1b[m": `\x1b]0;title\a\rover` + "\x1b[m\x1b[0m",
	} {
		if got := cli.CleanKeepingColours(line); got != want {
			t.Errorf("%q becomes %q, want %q", line, got, want)
		}
	}
}

// FuzzCleanKeepingColours looks for a line that still controls the terminal.
func FuzzCleanKeepingColours(f *testing.F) {
	f.Add("a\x1b[31mb\tc\x1b[2J\xff\x1b\x1b[m")
	colour := regexp.MustCompile(`\x1b\[[0-9;]*m`)
	f.Fuzz(func(t *testing.T, line string) {
		for _, r := range colour.ReplaceAllString(cli.CleanKeepingColours(line), "") {
			if r != '\t' && !unicode.IsPrint(r) {
				t.Fatalf("%q keeps %q", line, r)
			}
		}
	})
}
