package statedir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// Whoever opens a directory after a crash in Adopt finds the prepared state whole.
func TestAdoptIsFinished(t *testing.T) {
	names := []string{nodeIDFile, certificateFile, keysFile, raftFolder}
	for moved := range len(names) + 1 {
		path := filepath.Join(t.TempDir(), "state")
		write := func(name, text string) {
			file := filepath.Join(path, name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		write(filepath.Join(swarmFolder, "file"), "old")
		write(filepath.Join(acceptedFolder, lockFile), "")
		for i, name := range names {
			if i < moved {
				write(name, "new")
			} else {
				write(name, "old")
				write(filepath.Join(acceptedFolder, name), "new")
			}
		}
		d, err := Open(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			if text, err := os.ReadFile(d.file(name)); string(text) != "new" {
				t.Errorf("after %d files: %s is %q, %v", moved, name, text, err)
			}
		}
		if err := d.Close(); err != nil || !TookOver(path) || d.has(swarmFolder) || d.has(acceptedFolder) {
			t.Errorf("after %d files: something is left, %v", moved, err)
		}
	}
}
