package testcluster

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"
)

// BuildRelease returns the path and the version of the newest release's managerd, which RunWith(m, "release") has built. It returns an
// error if this copy of the source lacks the commit.
func BuildRelease(t testing.TB) (path, version string, err error) {
	t.Helper()
	prefix := program(t, "managerd-")
	found, err := filepath.Glob(prefix + "*")
	if err != nil {
		t.Fatal(err)
	}
	if len(found) == 0 {
		return "", "", errors.New("git cannot read the commit of the last release in CHANGELOG.md")
	}
	return found[0], strings.TrimPrefix(found[0], prefix), nil
}
