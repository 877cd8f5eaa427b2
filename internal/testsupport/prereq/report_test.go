package prereq

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestReport(t *testing.T) {
	const (
		skips = "missing\tno root; be root\ta.TestA\nlong\ttoo long\ta.TestB\nmissing\tno root; be root\tb.TestC\n" +
			"optional\tno file\tb.TestD\nlong\ttoo long\ta.TestB\n"
		failures = "FAIL\tholdfast/a\t1s\nok  \tholdfast/b\t1s\nFAIL\tholdfast/c [build failed]\n" +
			"=== FAIL: a TestA/part (0.1s)\n=== FAIL: a TestA (0.1s)\n=== FAIL: d  (0.00s)\n"
	)
	for _, c := range []struct{ name, status, skipped, output, want string }{
		{"nothing to say", "0", "", "ok  \tholdfast/a\t1s\n", "\nPASSED\n"},
		{
			"skips", "0", skips, "",
			"\nSkipped, because a prerequisite is missing:\n  2 tests: no root; be root\n" +
				"\nSkipped 2 tests of other suites or with optional input. LIST_SKIPPED=1 lists all skipped tests.\n\nPASSED\n",
		},
		{"failures", "1", "", failures, "\nFAILED\n  a TestA\n  d\n  holdfast/c\n"},
		{"no test has run", "2", "", "", "\nFAILED\n  The run ended early; see the last error above.\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			cmd := exec.Command("../../../scripts/test-report", c.status)
			for _, content := range []string{c.skipped, c.output} {
				file := filepath.Join(t.TempDir(), "file")
				if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
					t.Fatal(err)
				}
				cmd.Args = append(cmd.Args, file)
			}
			t.Setenv("LIST_SKIPPED", "")
			if got, err := cmd.CombinedOutput(); err != nil || string(got) != c.want {
				t.Errorf("got %q, %v; want %q", got, err, c.want)
			}
		})
	}
}
