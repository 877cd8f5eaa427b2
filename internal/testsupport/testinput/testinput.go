package testinput

import (
	"embed"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/internal/testsupport/prereq"
)

//go:embed testdata/own
var own embed.FS

// Compose returns a Compose file, such as own/library.yml or numbers/prod.yml.
func Compose(t testing.TB, name string) string {
	t.Helper()
	files, path := fs.FS(own), "testdata/"+name
	if !strings.HasPrefix(name, "own/") {
		files, path = Published(t), name
	}
	content, err := fs.ReadFile(files, path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// Published returns the published applications, or skips the test if they are absent.
func Published(t testing.TB) fs.FS {
	t.Helper()
	const beside = "../shared/inputs"
	root, err := moduleRoot()
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(root, beside)
	if _, err := os.Stat(dir); err != nil {
		prereq.Optional(t, "published Compose files are optional; put those that go doc ./internal/testsupport/testinput lists into "+beside)
	}
	return os.DirFS(dir)
}

// moduleRoot returns the nearest parent folder with a go.mod. A test starts in the folder of its package.
func moduleRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			return "", os.ErrNotExist
		}
		dir = parent
	}
}
