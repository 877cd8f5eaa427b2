package containerapi

import (
	"strings"
	"testing"

	"holdfast/api/holdfast"
)

func TestDetacher(t *testing.T) {
	for name, c := range map[string]struct {
		keys, input, passed string // a | in the input separates two requests
		noTerminal, found   bool
	}{
		"the default keys":      {input: "ab\x10\x11cd|ef", passed: "ab", found: true},
		"one key at a time":     {input: "a\x10|\x11", passed: "a", found: true},
		"only the first key":    {input: "\x10|a\x11", passed: "\x10a\x11"},
		"the first key twice":   {input: "\x10\x10\x11", passed: "\x10\x10\x11"},
		"other keys":            {keys: "ctrl-@,ctrl-_,x,DEL", input: "\x10\x11\x00\x1fx\x7f", passed: "\x10\x11", found: true},
		"keys that are invalid": {keys: "a,ctrl-", input: "a\x00", passed: "a\x00"},
		"without a terminal":    {noTerminal: true, input: "\x10\x11", passed: "\x10\x11"},
	} {
		d := newDetacher(&holdfast.ContainerExec{TTY: !c.noTerminal, Stdin: true, DetachKeys: c.keys})
		var passed []byte
		for part := range strings.SplitSeq(c.input, "|") {
			passed = append(passed, d.filter([]byte(part))...)
		}
		if string(passed) != c.passed || d.found.Load() != c.found {
			t.Errorf("%s: got %q and %v, want %q and %v", name, passed, d.found.Load(), c.passed, c.found)
		}
	}
}
