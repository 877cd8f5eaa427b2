package main

import (
	"slices"
	"strings"
	"testing"

	"holdfast/internal/compat"
)

func TestReleasedCommands(t *testing.T) {
	output := func(args ...string) string {
		var stdout, stderr strings.Builder
		if code := run(t.Context(), args, &stdout, &stderr); code != exitDone {
			t.Errorf("managerd %s: exit code %d: %s", strings.Join(args, " "), code, &stderr)
		}
		return stdout.String()
	}
	// The function run does not expose its commands, so build them again, and check that it knows each.
	p := &program{}
	root := p.serveCommand("managerd")
	root.AddCommand(p.initCommand(), p.serveCommand("run"), p.devCommand(), p.followCommand(), p.inspectCommand(), p.exportCommand(),
		p.restoreCommand(), p.forceCommand(), p.verifyCommand(), p.migrateCommand())
	for _, cmd := range root.Commands() {
		if !strings.Contains(output(cmd.Name(), "--help"), "Usage:\n  "+cmd.CommandPath()+" ") {
			t.Errorf("%s was released, but is gone", cmd.CommandPath())
		}
	}
	lines := compat.Commands(root)
	for _, flag := range []string{"--version", "-v"} {
		if strings.HasPrefix(output(flag), "managerd version ") {
			lines = append(lines, "managerd: "+flag)
		}
	}
	compat.Check(t, "managerd", lines)

	if compat.Recording() {
		for line := range strings.Lines(output("__complete", "")) {
			if name, _, ok := strings.Cut(line, "\t"); ok && name != "help" && !slices.Contains(lines, "managerd "+name) {
				t.Errorf("managerd %s is new in this release: add it to this test", name)
			}
		}
	}
}
