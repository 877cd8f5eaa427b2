// Package prereq decides what happens to a test that lacks a prerequisite, such as root or a Docker Engine:
//
//	prereq.Need(t, err, "run the tests as root")
//
// Where the variable CI is set, the test fails. Elsewhere it is skipped, and scripts/test ends by saying what is missing and how to
// get it. The linter allows no other way to skip a test.
//
// A prerequisite is something that is absent before the test starts. A program that is present and does not work is a failure.
package prereq

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// listVariable names the file that gets a line for each skipped test: the kind of skip, the reason and the test, with tabs
// between them. scripts/test-report reads it.
const listVariable = "HOLDFAST_SKIPPED"

// skipKind says whether a user can do something about a skipped test.
type skipKind string

const (
	skipMissing  skipKind = "missing"
	skipOptional skipKind = "optional"
	skipLong     skipKind = "long" // -short has left out the test, or a part of it
)

// Need ends the test if missing is not nil. remedy says how to get what is missing.
func Need(t testing.TB, missing error, remedy string) {
	t.Helper()
	if !Have(t, "", missing, remedy) {
		t.SkipNow()
	}
}

// Have reports whether missing is nil. It is like Need, for a test that can go on without the named part.
func Have(t testing.TB, part string, missing error, remedy string) bool {
	t.Helper()
	if missing == nil {
		return true
	}
	reason := fmt.Sprintf("%v; %s", missing, remedy)
	if os.Getenv("CI") != "" {
		t.Fatalf("a prerequisite is missing, and CI is set: %s", reason)
	}
	record(t, skipMissing, part, reason)
	return false
}

// Program returns the path of a program, which the test needs.
func Program(t testing.TB, name, remedy string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	Need(t, err, remedy)
	return path
}

// Optional skips a test that is not expected in every run, also where CI is set. reason says how to run it.
func Optional(t testing.TB, reason string) {
	t.Helper()
	record(t, skipOptional, "", reason)
	t.SkipNow()
}

// Long skips the test under -short.
func Long(t testing.TB) {
	t.Helper()
	if Short(t) {
		t.SkipNow()
	}
}

// Short reports whether the test must leave out its long parts. Unlike testing.Short, it lists the test as shortened.
func Short(t testing.TB) bool {
	t.Helper()
	if testing.Short() {
		record(t, skipLong, "", "too long for -short; make test-full runs these")
	}
	return testing.Short()
}

// record adds the test to the list. The tests of several packages write to it at once, so each line is one append.
func record(t testing.TB, kind skipKind, part, reason string) {
	t.Helper()
	name := strings.TrimSuffix(filepath.Base(os.Args[0]), ".test") + "." + t.Name()
	if part != "" {
		name += " (" + part + ")"
	}
	t.Logf("skipped %s: %s", name, reason)
	path := os.Getenv(listVariable)
	if path == "" {
		return
	}
	list, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err == nil {
		_, err = fmt.Fprintf(list, "%s\t%s\t%s\n", kind, strings.Join(strings.Fields(reason), " "), name)
		err = errors.Join(err, list.Close())
	}
	if err != nil {
		t.Fatalf("record the skipped test: %v", err)
	}
}
