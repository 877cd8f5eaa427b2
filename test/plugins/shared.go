package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// shared is the directory that the test and all instances of the plugin see.
type shared string

func (s shared) path(names ...string) string {
	return filepath.Join(string(s), filepath.Join(names...))
}

// log appends a line. It uses a single write, so that the lines of several instances do not mix.
func (s shared) log(line string) error {
	f, err := os.OpenFile(s.path("log"), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(strings.ReplaceAll(line, "\n", " ") + "\n")
	return errors.Join(err, f.Close())
}

func (s shared) has(name string) bool {
	_, err := os.Stat(s.path(name))
	return err == nil
}

// await polls until the condition holds, or ctx ends.
func await(ctx context.Context, condition func() bool) error {
	for !condition() {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(20 * time.Millisecond):
		}
	}
	return nil
}

func removeIfExists(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
