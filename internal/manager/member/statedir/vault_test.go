package statedir

import (
	"os"
	"path/filepath"
	"testing"

	"holdfast/internal/host/durable"
)

// With an unlock key of a wrong length, the data keys could not be encrypted. The file must stay as it is.
func TestWrongUnlockKey(t *testing.T) {
	d := &Dir{path: t.TempDir()}
	if err := d.NewVault(); err != nil {
		t.Fatal(err)
	}
	v, path := d.Vault, d.file(keysFile)
	before, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := v.Seal(Lock{Key: []byte("short")}, nil); err == nil {
		t.Error("a short unlock key was accepted")
	}
	if after, err := os.ReadFile(path); err != nil || string(after) != string(before) {
		t.Errorf("the keys were written: %s, %v", after, err)
	}
}

// A crash while the lock is taken off leaves the data keys in the clear, in a file that locking again does not replace.
func TestUnfinishedFilesAreRemoved(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state[1]")
	d, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	var unfinished string
	if err := durable.Write(d.file(keysFile), func(f *os.File) error {
		unfinished = f.Name()
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	kept := map[string]bool{unfinished: false, d.file(keysFile): true, d.file(keysFile + ".20261225"): true, d.file(".notes.tmp"): true}
	for name := range kept {
		if err := os.WriteFile(name, []byte("keys"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	if d, err = Open(path); err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	for name, want := range kept {
		if _, err := os.Stat(name); (err == nil) != want {
			t.Errorf("%s: %v, want it kept: %v", name, err, want)
		}
	}
}
