package ca_test

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/ca"
)

func TestBundleWithChangedLines(t *testing.T) {
	b, err := newRoot(t, start).NewBundle(ca.Identity{Name: "ci", Role: ca.Admin, Cluster: "c"}, ca.Life(start, day))
	if err != nil {
		t.Fatal(err)
	}
	text := string(b.Encode())
	breaks := func(with string) string { return strings.ReplaceAll(text, "\n", with) }
	for name, changed := range map[string]string{
		"spaces":           breaks(" "),
		"no breaks":        breaks(""),
		"escapes":          breaks(`\n`),
		"escapes of CRLF":  breaks(`\r\n`),
		"CR":               breaks("\r"),
		"indented":         "  " + breaks("\n  "),
		"tabs":             "\t" + breaks("\t\n\t"),
		"empty lines":      breaks("\n\n"),
		"one word a line":  strings.Join(strings.Fields(text), "\n"),
		"double quotes":    `"` + breaks(`\n`) + `"` + "\n",
		"single quotes":    "'" + text + "'",
		"a leading remark": "for the shop's pipeline\n" + text,
	} {
		if got, err := ca.ParseBundle([]byte(changed)); err != nil || string(got.Encode()) != text {
			t.Errorf("%s: the bundle is not the same: %v", name, err)
		}
	}
	firstLine, _, _ := strings.Cut(text, "\n")
	for _, cut := range []string{firstLine, text[:len(text)-40]} {
		if _, err := ca.ParseBundle([]byte(cut)); !strings.Contains(fmt.Sprint(err), "the PEM text is incomplete") {
			t.Errorf("the first %d bytes: got %v", len(cut), err)
		}
	}
}
