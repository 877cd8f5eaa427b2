package statedir

import (
	"os"
	"path/filepath"
	"testing"
)

// If a crash comes after the old log was put aside, the manager starts with the new one.
func TestReplacingIsFinished(t *testing.T) {
	path := t.TempDir()
	for _, name := range []string{oldRaftFolder, nextRaftFolder} {
		if err := os.Mkdir(filepath.Join(path, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	dir, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := dir.Close(); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(filepath.Join(path, raftFolder)); err != nil {
		t.Error(err)
	}
}
