package compat

import (
	"archive/tar"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Fixture is data that a release has stored. It is kept in an archive, because git keeps neither modes nor empty directories.
type Fixture struct {
	Release string
	path    string // without the extension
}

// Fixtures returns the fixtures with a name, such as "backup", from each release that has one. It fails the test if no release has one, or
// if any fixture is damaged or missing.
func Fixtures(t testing.TB, name string) []Fixture {
	t.Helper()
	dir := filepath.Join(testdata(t), "stored")
	files, err := verifySums(dir)
	if err != nil {
		t.Fatal(err)
	}
	var all []Fixture
	for _, file := range files {
		if release := filepath.Dir(file); filepath.Base(file) == name+".tar.gz" {
			all = append(all, Fixture{Release: release, path: filepath.Join(dir, release, name)})
		}
	}
	if len(all) == 0 {
		t.Fatalf("no release has the fixture %s", name)
	}
	return all
}

// verifySums checks the files that SHA256SUMS lists, and returns their names. Opening a fixture would not notice all damage:
// a manager replaces a bad certificate, for example.
func verifySums(dir string) (files []string, err error) {
	lines, err := readLines(filepath.Join(dir, "SHA256SUMS"))
	if err != nil {
		return nil, err
	}
	for _, line := range lines {
		sum, name, _ := strings.Cut(line, "  ")
		data, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		if fmt.Sprintf("%x", sha256.Sum256(data)) != sum {
			return nil, fmt.Errorf("fixture %s differs from what was released; restore it from version control", name)
		}
		files = append(files, name)
	}
	return files, nil
}

// Unpack returns a temporary directory with the fixture's files. Its path is short enough for a unix socket.
func (f Fixture) Unpack(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "hf")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	if err := readGzip(f.path+".tar.gz", func(r io.Reader) error { return extract(tar.NewReader(r), dir) }); err != nil {
		t.Fatal(err)
	}
	return dir
}

func extract(archive *tar.Reader, dir string) error {
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		data, err := io.ReadAll(archive)
		if err != nil {
			return err
		}
		switch path, mode := filepath.Join(dir, header.Name), header.FileInfo().Mode(); {
		case !filepath.IsLocal(header.Name):
			err = fmt.Errorf("%s is outside the archive", header.Name)
		case mode.IsDir():
			err = os.MkdirAll(path, mode.Perm())
		default:
			err = os.WriteFile(path, data, mode.Perm())
		}
		if err != nil {
			return err
		}
	}
}

func readGzip(name string, read func(io.Reader) error) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	r, err := gzip.NewReader(file)
	if err == nil {
		err = read(r)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}
