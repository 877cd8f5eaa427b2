package testinput

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

func TestCompose(t *testing.T) {
	top := t.TempDir()
	inner := filepath.Join(top, "repo", "a", "b")
	if err := os.MkdirAll(inner, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(top, "repo", "go.mod"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	t.Chdir(inner)

	t.Setenv("CI", "true")
	t.Setenv("HOLDFAST_SKIPPED", "") // this skip is no gap in the run

	if own := Compose(t, "own/library.yml"); !strings.Contains(own, "services:") {
		t.Errorf("our own file is %q", own)
	}
	t.Run("absent", func(t *testing.T) {
		Compose(t, "app.yml")
		t.Error("not skipped")
	})

	if err := os.CopyFS(top, fstest.MapFS{"shared/inputs/app.yml": {Data: []byte("text")}}); err != nil {
		t.Fatal(err)
	}
	var got string
	t.Run("present", func(t *testing.T) { got = Compose(t, "app.yml") })
	if got != "text" {
		t.Errorf("the published file is %q", got)
	}
}
