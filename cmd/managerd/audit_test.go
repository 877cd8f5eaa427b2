package main

import (
	"os"
	"path/filepath"
	"testing"
)

func TestAuditFileReopen(t *testing.T) {
	for _, c := range []struct {
		name        string
		rotate      func(path string) error
		fails       bool
		now, before string // the content at the path, and in the renamed file
	}{
		{name: "not rotated", rotate: func(string) error { return nil }, now: "12"},
		{name: "renamed", rotate: func(path string) error { return os.Rename(path, path+".1") }, now: "2", before: "1"},
		{name: "cannot be opened", fails: true, before: "12", rotate: func(path string) error {
			if err := os.Rename(path, path+".1"); err != nil {
				return err
			}
			return os.Mkdir(path, 0o700)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "audit.log")
			log, err := openAuditLog(path, nil)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := log.Write([]byte("1")); err != nil {
				t.Fatal(err)
			}
			if err := c.rotate(path); err != nil {
				t.Fatal(err)
			}
			if err := log.(*auditFile).reopen(); (err != nil) != c.fails {
				t.Errorf("reopen: %v", err)
			}
			if _, err := log.Write([]byte("2")); err != nil {
				t.Fatal(err)
			}
			for name, want := range map[string]string{path: c.now, path + ".1": c.before} {
				if got, err := os.ReadFile(name); string(got) != want {
					t.Errorf("%s has %q, %v; want %q", name, got, err, want)
				}
			}
		})
	}
}
