package main

import (
	"regexp"
	"strings"
	"testing"

	"holdfast/internal/testsupport/commandlaws"
)

func TestCommandLaws(t *testing.T) {
	commandlaws.Check(t, (&program{}).rootCommand())
}

func TestUsage(t *testing.T) {
	for _, c := range []struct {
		line string
		code int
		want string // a pattern for stdout if the command succeeds, and otherwise for stderr
	}{
		{"--help", exitDone, `^Usage: managerd \[flags\]\n +managerd COMMAND\n\nRun a manager:\n  dev `},
		{"help verify", exitDone, `^Usage: managerd verify \[flags\]\n\nRead the entire log`},
		{"completion", exitDone, `^Usage: managerd completion COMMAND\n`},
		{"version", exitDone, `^managerd version \d`},
		{"version 1", exitUsage, `takes 0 arguments, not 1\n`},
		{"join", exitUsage, `^error: "managerd join" takes 1 argument, not 0\nhint: usage: managerd join HOST:PORT \[flags\]\n$`},
		{"verfiy", exitUsage, `^error: unknown command "verfiy" for "managerd"\nhint: did you mean verify\?\n$`},
		{"jion --unknown", exitUsage, `hint: did you mean join\?\n$`},
		{"restor", exitUsage, `hint: run "managerd --help" for usage\n$`},
		{"status", exitUsage, `hint: use ctl cluster status\n$`},
		{"verify --state-dri x", exitUsage, `hint: did you mean --state-dir\?\n$`},
	} {
		var stdout, stderr strings.Builder
		code := run(t.Context(), strings.Fields(c.line), &stdout, &stderr)
		got, other := stdout.String(), stderr.String()
		if c.code != exitDone {
			got, other = other, got
		}
		if code != c.code || other != "" || !regexp.MustCompile(c.want).MatchString(got) {
			t.Errorf("managerd %s: exit code %d, stdout %q, stderr %q; want %d and %s", c.line, code, &stdout, &stderr, c.code, c.want)
		}
	}
}

func TestVersionCommandAndFlagAgree(t *testing.T) {
	if command, flag := expectRun(t, exitDone, "", "version"), expectRun(t, exitDone, "", "--version"); command != flag {
		t.Errorf("the command prints %q, and the flag %q", command, flag)
	}
}
