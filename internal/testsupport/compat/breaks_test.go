package compat

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const needsAction = "# Changelog\n\n## Next\n\n### Needs action\n\n"

func writeFile(t *testing.T, name, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// naming returns a changelog file that names some breaks.
func naming(t *testing.T, names ...string) string {
	t.Helper()
	return writeFile(t, "CHANGELOG.md", needsAction+"* `"+strings.Join(names, "`, `")+"` changed. Do something.\n")
}

func TestOnlyItsNameExcusesABreak(t *testing.T) {
	for _, c := range []struct{ baseline, line, name, otherName string }{
		{"ctl", "ctl stack export", "ctl stack export", "ctl stack"},
		{"ctl", `ctl service ls: --all bool, default "false"`, "ctl service ls --all", "ctl service ls"},
		{"ctl", "ctl service ls: --all is also -a", "ctl service ls --all", "ctl --all"},
		{"ctl", "ctl service ls: alias list", "ctl service list", "ctl service ls"},
		{"managerd", "managerd: --version", "managerd --version", "--version"},
		{"ctl-output", "ctl node ls -o json: [].role", "ctl node ls -o json: [].role", "ctl node ls -o json"},
		{"ctl-json", `context.entry: "expires,omitzero" time.Time`, "context.entry.expires", "expires"},
		{"ctl-json", "context.entry: embeds api.Node", "context.entry.api.Node", "api.Node"},
		{"docker-routes", "GET /services", "GET /services", "GET /services/{id}"},
		{"http-routes", "GET /v1/kinds?continue", "GET /v1/kinds?continue", "GET /v1/kinds"},
		{"metrics", "holdfast_tasks{state} gauge", "holdfast_tasks", "holdfast_tasks_wanted"},
		{"metrics", "GET /livez answers 200", "GET /livez", "GET"},
		{"rpcs", "remote API: /holdfast.v1.Stacks/List", "holdfast.v1.Stacks.List", "holdfast.v1.Stacks"},
		{"proto", "rpc holdfast.v1.Stacks.List(a.B) returns (a.C)", "holdfast.v1.Stacks.List", "List"},
	} {
		file := writeFile(t, c.baseline+".txt", c.line+"\n")
		if err := check(file, naming(t, c.name), nil, false); err != nil {
			t.Errorf("%q does not excuse %q: %v", c.name, c.line, err)
		}
		if err := check(file, naming(t, c.otherName), nil, false); err == nil || !strings.Contains(err.Error(), "`"+c.name+"`") {
			t.Errorf("with only %q named, the loss of %q gives: %v", c.otherName, c.line, err)
		}
	}
}

func TestABreakIncludesItsParts(t *testing.T) {
	for _, c := range []struct{ baseline, lines, name string }{
		{"ctl", "ctl stack\nctl stack: alias s\nctl stack ls\nctl stack ls: --all is also -a\n", "ctl stack"},
		{"ctl", "ctl: --debug is also -D\nctl stack ls: --debug is also -D\n", "ctl --debug"},
		{"http-routes", "GET /v1/kinds\nGET /v1/kinds?continue\n", "GET /v1/kinds"},
	} {
		if err := check(writeFile(t, c.baseline+".txt", c.lines), naming(t, c.name), nil, false); err != nil {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func TestNothingExcusesWhatMayBeStored(t *testing.T) {
	for _, line := range []string{"message a.Task", "message a.Task: slot = 1, uint64, JSON slot", "enum a.State: NEW = 0"} {
		changelog := naming(t, line, "a.Task", "a.Task.slot", "a.State", "a.State.NEW", "")
		if err := check(writeFile(t, "proto.txt", line+"\n"), changelog, nil, false); err == nil {
			t.Errorf("the loss of %q is accepted", line)
		}
	}
}

func TestNamesIn(t *testing.T) {
	const changelog = "# Changelog\n\n* `intro` is here. Read on.\n\n## Next\n\n### Needs action\n\n" +
		"* `a. b` and `wrapped\n  name` are gone. Use `replacement`. Then restart.\n" +
		"* `without-step` is gone.\n\nA `paragraph`. It is no item.\n\n" +
		"### Added\n\n* `added` is new. Try it.\n\n" +
		"## Earlier\n\n### Needs action\n\n* `earlier` is gone. Omit it.\n"
	if got, want := namesIn(changelog), []string{"a. b", "wrapped name"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := namesIn("# Changelog\n\n## Next\n\n## Earlier\n\n### Needs action\n\n* `earlier` is gone. Omit it.\n"); got != nil {
		t.Errorf("an earlier section names %q", got)
	}
}

func TestRecordingReplacesTheBaseline(t *testing.T) {
	file := filepath.Join(t.TempDir(), "docker-routes.txt")
	if err := check(file, naming(t), nil, false); err == nil {
		t.Error("a missing baseline is accepted")
	}

	for _, step := range []struct {
		present, named, want []string
		fails                bool
	}{
		{present: []string{"old", "kept", "old"}, want: []string{"kept", "old"}},
		{present: []string{"new", "kept"}, want: []string{"kept", "old"}, fails: true},
		{present: []string{"new", "kept"}, named: []string{"old"}, want: []string{"kept", "new"}},
	} {
		if err := check(file, naming(t, step.named...), step.present, true); (err != nil) != step.fails {
			t.Errorf("recording %+v: %v", step, err)
		}
		if got, err := readLines(file); err != nil || !slices.Equal(got, step.want) {
			t.Errorf("after %+v, the baseline has %q, %v", step, got, err)
		}
	}
}
