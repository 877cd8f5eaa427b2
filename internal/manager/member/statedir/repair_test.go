package statedir

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestRepair(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state")
	d, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	nodeID, err := d.NodeID()
	if err = errors.Join(err, d.NewVault()); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		harm func() error
		want []string
	}{
		{func() error { return nil }, nil},
		{func() error { return os.WriteFile(d.file(keysFile), []byte("{"), 0o600) }, []string{keysFile}},
		{func() error { return os.RemoveAll(path) }, []string{lockFile, nodeIDFile, keysFile}},
	} {
		if err := c.harm(); err != nil {
			t.Fatal(err)
		}
		if got, err := d.Repair(nodeID); err != nil || !slices.Equal(got, c.want) {
			t.Errorf("repaired %v, want %v: %v", got, c.want, err)
		}
	}
	if _, err := Open(path); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Errorf("the directory is not locked: %v", err)
	}
	read := &Dir{path: path}
	got, err := read.NodeID()
	err = errors.Join(err, read.OpenVault(), d.Close())
	if err != nil || got != nodeID || !slices.Equal(read.Vault.Keys().All(), d.Vault.Keys().All()) {
		t.Errorf("the files have other contents: %v", err)
	}
}

func TestRepairLeavesTheDirectoryOfAnotherManager(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state")
	first, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(first.NewVault(), os.RemoveAll(path)); err != nil {
		t.Fatal(err)
	}
	second, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	if repaired, err := first.Repair("id"); err == nil || repaired != nil {
		t.Errorf("repaired %v: %v", repaired, err)
	}
	if err := errors.Join(first.Close(), second.Close()); err != nil {
		t.Error(err)
	}
}
