package statedir

import (
	"os"
	"testing"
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
	if _, err := v.Seal([]byte("short"), nil); err == nil {
		t.Error("a short unlock key was accepted")
	}
	if after, err := os.ReadFile(path); err != nil || string(after) != string(before) {
		t.Errorf("the keys were written: %s, %v", after, err)
	}
}
