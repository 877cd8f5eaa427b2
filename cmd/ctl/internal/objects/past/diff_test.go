package past

import (
	"encoding/json"
	"strings"
	"testing"

	"holdfast/internal/cli"
)

// Colours do not change the columns, and text from the cluster cannot add codes of its own.
func TestDiffText(t *testing.T) {
	o := ObjectDiff{Kind: "service", ID: "s1", Name: "a\x1b[31m", Action: "changed", Fields: []field{
		{Path: "é", New: json.RawMessage(`"1"`)},
		{Path: "b\x1b[0m", Old: json.RawMessage("\"\x1b[0m\"")},
		{Path: "c", Old: json.RawMessage("null"), New: json.RawMessage(`""`)},
		{Path: "key", Secret: true},
		{Path: "homes[0].slot", New: json.RawMessage(`"1"`)},
		{Path: "homes[1].slot", New: json.RawMessage(`"2"`)},
		{Path: "data", Secret: true, New: json.RawMessage(`"12ab"`)},
	}}
	want := strings.Join([]string{
		`<33m~ service a\x1b[31m (s1) changed>`,
		`  <32m+ é          "1">`,
		`  <31m- b\x1b[0m   "\x1b[0m">`,
		`  <33m~ c          (no value) → "">`,
		`  <33m~ key        changed>`,
		`  <33m~ homes      changed>`,
		`  <33m~ data       (unknown) → "12ab">`, "",
	}, "\n")
	coloured := strings.NewReplacer("<", "\x1b[", ">", "\x1b[0m").Replace(want)
	if got := o.text(cli.Printer{Colours: true}); got != coloured {
		t.Errorf("got\n%q\nwant\n%q", got, coloured)
	}
	plain := strings.NewReplacer("<31m", "", "<32m", "", "<33m", "", ">", "").Replace(want)
	if got := o.text(cli.Printer{}); got != plain {
		t.Errorf("got\n%s\nwant\n%s", got, plain)
	}
}
