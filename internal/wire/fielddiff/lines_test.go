package fielddiff

import (
	"slices"
	"strings"
	"testing"
)

func TestLines(t *testing.T) {
	for name, c := range map[string]struct {
		before, after string
		want          []string
	}{
		"equal":   {"a\n", "a\n", nil},
		"changed": {"a\nb\nc\n", "a\nB\nc\n", []string{"@@ -1,3 +1,3 @@", " a", "-b", "+B", " c"}},
		"no end":  {"a\n", "a", []string{"@@ -1 +1 @@", "-a", "+a", `\ No newline at end of file`}},
		"binary":  {"a\n", "a\x00\n", nil},
		"latin-1": {"\xe4\n", "a\n", nil},
		"long":    {"a\n", strings.Repeat("ä", 300) + "\n", []string{"@@ -1 +1 @@", "-a", "+" + strings.Repeat("ä", 249) + "…"}},
	} {
		if got := Lines([]byte(c.before), []byte(c.after)); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestLinesAreBounded(t *testing.T) {
	for _, line := range []string{"b\n", strings.Repeat("b", 400) + "\n"} {
		got := Lines([]byte("a\n"), []byte(strings.Repeat(line, 1000)))
		if size := len(strings.Join(got, "")); len(got) > maxLines+1 || size > maxBytes+2*maxLineBytes {
			t.Errorf("the result has %d lines with %d bytes", len(got), size)
		}
		if last := got[len(got)-1]; !strings.HasSuffix(last, " of 1002 lines are shown") {
			t.Errorf("the last line is %q", last)
		}
	}
}
