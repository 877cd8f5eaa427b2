package logsort

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

func line(task string, second int, text string) api.LogMessage {
	return api.LogMessage{Context: api.LogContext{TaskID: task}, Timestamp: &types.Timestamp{Seconds: int64(second)}, Data: []byte(text)}
}

// sorted passes lines through a sorter, and returns what it has printed, and its warnings.
func sorted(t *testing.T, dir string, memory int, lines []api.LogMessage) (printed []string, warnings []error) {
	t.Helper()
	s := New(func(m *api.LogMessage) error {
		printed = append(printed, string(m.Data))
		return nil
	}, func(err error) { warnings = append(warnings, err) })
	s.file.dir = dir
	s.maxMemory = memory

	for i := range lines {
		if err := s.Add(&lines[i]); err != nil {
			t.Fatal(err)
		}
		if held := len(s.entries) * entryOverhead; held > memory {
			t.Fatalf("the sorter holds %d bytes, and may hold %d", held, memory)
		}
	}
	if err := s.Flush(); err != nil {
		t.Fatal(err)
	}

	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("files were left: %v", left)
	}
	return printed, warnings
}

func TestOrder(t *testing.T) {
	for name, test := range map[string]struct {
		lines []api.LogMessage
		want  string
	}{
		"no lines":                     {},
		"tasks are interleaved":        {[]api.LogMessage{line("a", 1, "1\n"), line("a", 3, "3\n"), line("b", 2, "2\n")}, "1\n2\n3\n"},
		"equal times keep their order": {[]api.LogMessage{line("a", 1, "z\n"), line("a", 1, "y\n"), line("a", 1, "x\n")}, "z\ny\nx\n"},
		"a long line stays whole":      {[]api.LogMessage{line("a", 1, "be"), line("b", 1, "2\n"), line("a", 3, "gin\n")}, "begin\n2\n"},
		"a clock is set back":          {[]api.LogMessage{line("a", 5, "2\n"), line("a", 1, "3\n"), line("b", 3, "1\n")}, "1\n2\n3\n"},
		"a line has no time":           {[]api.LogMessage{line("a", 5, "2\n"), {Data: []byte("1\n")}}, "1\n2\n"},
	} {
		for _, memory := range []int{0, 2 * entryOverhead, maxMemory} {
			if got, warnings := sorted(t, t.TempDir(), memory, test.lines); strings.Join(got, "") != test.want || len(warnings) > 0 {
				t.Errorf("%s, with %d bytes: got %q and %v, want %q", name, memory, got, warnings, test.want)
			}
		}
	}
}

func TestLargeLogs(t *testing.T) {
	var lines []api.LogMessage
	for task := range 5 {
		for second := task; second < 5000; second += 5 {
			lines = append(lines, line(fmt.Sprint(task), second, fmt.Sprintf("%04d\n", second)))
		}
	}

	for name, test := range map[string]struct {
		dir              string
		memory, warnings int
	}{
		"the file has room":          {t.TempDir(), 32 << 10, 0},
		"the file reaches its limit": {t.TempDir(), 1 << 10, 1},
		"the file cannot be created": {filepath.Join(t.TempDir(), "missing"), 32 << 10, 1},
	} {
		got, warnings := sorted(t, test.dir, test.memory, lines)
		if len(warnings) != test.warnings || slices.IsSorted(got) != (test.warnings == 0) {
			t.Errorf("%s: the warnings are %v, and the lines are sorted: %t", name, warnings, slices.IsSorted(got))
		}

		slices.Sort(got)
		if all, distinct := len(got), len(slices.Compact(got)); all != len(lines) || distinct != all {
			t.Errorf("%s: got %d lines, of which %d differ, want %d", name, all, distinct, len(lines))
		}
	}
}
