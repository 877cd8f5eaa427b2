package main

import (
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// The compiler silently ignores the functions of a profile that it does not find, as after their packages have moved.
func TestProfileFitsTheSource(t *testing.T) {
	file, err := os.Open("cpu.pgo")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close() //nolint:errcheck // it is only read
	plain, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	profile, err := io.ReadAll(plain)
	if err != nil {
		t.Fatal(err)
	}
	sources := regexp.MustCompile(`holdfast/([a-z0-9_/]+\.go)`).FindAllSubmatch(profile, -1)
	var gone []string
	for _, source := range sources {
		if _, err := os.Stat(filepath.Join("..", "..", string(source[1]))); err != nil {
			gone = append(gone, string(source[1]))
		}
	}
	if len(sources) == 0 || len(gone) > len(sources)/10 {
		t.Errorf("of %d files in the profile, these are gone; run make profile: %q", len(sources), gone)
	}
}
