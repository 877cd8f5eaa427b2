package install

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// Without its default dependencies, a unit stays active through systemctl soft-reboot. It then has no part in the order of the next boot.
func TestUnitsStopAtShutdown(t *testing.T) {
	files, err := filepath.Glob("../../deploy/package/holdfast*")
	if err != nil || len(files) == 0 {
		t.Fatalf("found no units: %v", err)
	}

	optsOut := regexp.MustCompile(`(?m)^DefaultDependencies=`)
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if optsOut.Match(text) {
			t.Errorf("%s sets DefaultDependencies", file)
		}
	}
}
