package compat

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Recording reports whether scripts/record-release runs this test. The variable is not UPDATE_SCRIPTS, because refreshing
// expected output must not change a promise.
func Recording() bool { return os.Getenv("HOLDFAST_RECORD_RELEASE") != "" }

// Check fails the test for each line of the named baseline that present lacks, unless the changelog names that break. While a release is
// recorded, and if the check passes, it replaces the baseline with the present lines.
func Check(t testing.TB, name string, present []string) {
	t.Helper()
	file := filepath.Join(testdata(t), "interfaces", name+".txt")
	if err := check(file, filepath.Join(moduleRoot(t), "CHANGELOG.md"), present, Recording()); err != nil {
		t.Error(err)
	}
}

func check(file, changelog string, present []string, record bool) error {
	released, err := readLines(file)
	if isFirstRecording := record && errors.Is(err, fs.ErrNotExist); err != nil && !isFirstRecording {
		return err
	}

	var breaks []Break
	for _, line := range released {
		if !slices.Contains(present, line) {
			breaks = append(breaks, breakOf(strings.TrimSuffix(filepath.Base(file), ".txt"), line))
		}
	}
	unnamed, err := Unnamed(changelog, breaks)
	if err != nil {
		return err
	}
	if len(unnamed) > 0 {
		lines := []string{"released, but now gone or changed (see docs/contribute/compatibility.md):"}
		for _, b := range unnamed {
			lines = append(lines, b.String())
		}
		return errors.New(strings.Join(lines, "\n"))
	}

	if !record {
		return nil
	}
	lines := slices.Compact(slices.Sorted(slices.Values(present)))
	return os.WriteFile(file, []byte(strings.Join(lines, "\n")+"\n"), 0o644)
}

// readLines refuses an empty file, against which every check would pass.
func readLines(file string) ([]string, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	text := strings.TrimSuffix(string(data), "\n")
	if text == "" {
		return nil, errors.New(file + " is empty")
	}
	return strings.Split(text, "\n"), nil
}

// testdata returns this package's testdata directory, for a test in any package of the module.
func testdata(t testing.TB) string {
	t.Helper()
	return filepath.Join(moduleRoot(t), "internal", "testsupport", "compat", "testdata")
}

// moduleRoot returns the directory of the module in which the test runs.
func moduleRoot(t testing.TB) string {
	t.Helper()
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
	}
	t.Fatal("no go.mod above the test")
	return ""
}
