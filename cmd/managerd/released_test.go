package main

import (
	"strings"
	"testing"

	"holdfast/internal/testsupport/compat"
)

func TestReleasedCommands(t *testing.T) {
	output := func(args ...string) string {
		var stdout, stderr strings.Builder
		if code := run(t.Context(), args, &stdout, &stderr); code != exitDone {
			t.Errorf("managerd %s: exit code %d: %s", strings.Join(args, " "), code, &stderr)
		}
		return stdout.String()
	}
	lines := compat.Commands((&program{}).rootCommand())
	for _, flag := range []string{"--version", "-v"} {
		if strings.HasPrefix(output(flag), "managerd version ") {
			lines = append(lines, "managerd: "+flag)
		}
	}
	compat.Check(t, "managerd", lines)
	compat.CheckHelp(t, (&program{}).rootCommand(), output)
}
