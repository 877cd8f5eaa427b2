package display_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cli/display"
)

func TestUnits(t *testing.T) {
	for want, got := range map[string]string{
		"0 B":              display.Size(0),
		"256 MiB":          display.Size(256 << 20),
		"1.5 GiB":          display.Size(3 << 29),
		"0.25 CPUs":        display.CPUs(25e7),
		"1 CPU":            display.CPUs(1e9),
		"30d":              display.Duration(30 * 24 * time.Hour),
		"24h":              display.Duration(24 * time.Hour),
		"1h30m":            display.Duration(90 * time.Minute),
		"10m":              display.Duration(10 * time.Minute),
		"1m10s":            display.Duration(70 * time.Second),
		"0s":               display.Duration(0),
		"1 task":           display.Count(1, "task"),
		"0 tasks":          display.Count(0, "task"),
		"a, b and c":       display.Some([]string{"a", "b", "c"}, 3),
		"a, b and 2 more":  display.Some([]string{"a", "b", "c", "d"}, 2),
		"a fails; b waits": display.OneLine([]string{"a fails.", "b waits."}),
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestCompareNames(t *testing.T) {
	want := strings.Fields("api Db host host02 host2 host10 host10a web.2 web.10 web_1")
	got := slices.Clone(want)
	slices.Reverse(got)
	slices.SortFunc(got, display.CompareNames)
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSentence(t *testing.T) {
	for line, want := range map[string]string{
		"":                                 "",
		"the schedule is suspended":        "The schedule is suspended.",
		"web.1 is pending.":                "web.1 is pending.",
		"its log ends with:":               "Its log ends with:",
		"to run it: ctl service run web x": "To run it: ctl service run web x",
		"it waits (or: ctl node rm n1)":    "It waits (or: ctl node rm n1).",
	} {
		if got := display.Sentence(line); got != want {
			t.Errorf("%q: got %q, want %q", line, got, want)
		}
	}
}

func TestPlainExits(t *testing.T) {
	for text, want := range map[string]string{
		"no such image":         "no such image",
		"task: non-zero exit (": "task: non-zero exit (",
		"task: non-zero exit (137): dockerexec: unhealthy container": "its health check failed",
		"dockerexec: unhealthy container":                            "its health check failed",
		"a: task: non-zero exit (3); b: task: non-zero exit (4): no": "a: exit code 3; b: exit code 4: no",
	} {
		if got := display.PlainExits(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
