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

// Check fails the test for each line of the named baseline that present lacks. While a release is recorded, it also adds the
// new lines to the baseline. It never removes one.
func Check(t testing.TB, name string, present []string) {
	t.Helper()
	file := filepath.Join(testdata(t), "interfaces", name+".txt")
	if Recording() {
		if err := extend(file, present); err != nil {
			t.Fatal(err)
		}
	}
	gone, err := missing(file, present)
	if err != nil {
		t.Fatal(err)
	}
	if len(gone) > 0 {
		t.Errorf("released, but now gone or changed (see docs/contribute/compatibility.md):\n%s", strings.Join(gone, "\n"))
	}
}

// missing returns the lines of a baseline that present lacks.
func missing(file string, present []string) ([]string, error) {
	released, err := readLines(file)
	return slices.DeleteFunc(released, func(line string) bool { return slices.Contains(present, line) }), err
}

// extend adds lines to a baseline, which need not exist yet.
func extend(file string, lines []string) error {
	all, err := readLines(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	all = append(all, lines...)
	slices.Sort(all)
	return os.WriteFile(file, []byte(strings.Join(slices.Compact(all), "\n")+"\n"), 0o644)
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
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return filepath.Join(dir, "internal", "testsupport", "compat", "testdata")
		}
	}
	t.Fatal("no go.mod above the test")
	return ""
}
