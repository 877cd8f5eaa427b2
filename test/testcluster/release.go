package testcluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
)

// BuildRelease builds the managerd of the newest release that CHANGELOG.md names, and returns its path and its version. It returns an error if this
// copy of the source lacks the commit.
func BuildRelease(t testing.TB) (path, version string, err error) {
	t.Helper()
	root, err := moduleRoot()
	if err != nil {
		t.Fatal(err)
	}
	changes, err := os.ReadFile(filepath.Join(root, "CHANGELOG.md"))
	if err != nil {
		t.Fatal(err)
	}
	named := regexp.MustCompile("## \\[(.+)\\] - .*\n\nCommit `([0-9a-f]{40})`").FindStringSubmatch(string(changes))
	if named == nil {
		t.Fatal("CHANGELOG.md names no commit of a release")
	}
	dir := t.TempDir()
	if out, err := exec.Command("git", "-C", root, "archive", "-o", filepath.Join(dir, "source.tar"), named[2]).CombinedOutput(); err != nil {
		return "", "", fmt.Errorf("the source of release %s is not available: %w: %s", named[1], err, out)
	}
	build := exec.Command("sh", "-c", "tar -xf source.tar && go build -buildvcs=false -gcflags='holdfast/...=-N -l -dwarf=false' ./cmd/managerd") // builds faster
	build.Dir = dir
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build release %s: %v\n%s", named[1], err, out)
	}
	return filepath.Join(dir, "managerd"), named[1], nil
}
