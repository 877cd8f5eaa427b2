package taskexec

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"holdfast/cmd/ctl/internal/taskexec/archive"
	"holdfast/errkind"
)

// copies is a local directory into which a hostile container is copied. All links of the container point to the directory victim.
type copies struct {
	t                 *testing.T
	container, victim string
}

// newCopies changes to a new directory, in which the user has a directory, a file, and a link to each.
func newCopies(t *testing.T) copies {
	c := copies{t: t, container: t.TempDir(), victim: t.TempDir()}
	t.Chdir(c.container)
	c.must(os.WriteFile("file", []byte("new"), 0o600), os.Symlink(c.victim, "link"),
		os.Mkdir("directory", 0o700), os.WriteFile("directory/file", []byte("new"), 0o600), os.Symlink(c.victim, "directory/inner"))
	t.Chdir(t.TempDir())
	c.must(os.Mkdir("dir", 0o700), os.Mkdir("real", 0o700), os.WriteFile("plain", []byte("old"), 0o600),
		os.Symlink("real", "to-dir"), os.Symlink("plain", "to-file"))
	return c
}

func (c copies) must(errs ...error) {
	c.t.Helper()
	if err := errors.Join(errs...); err != nil {
		c.t.Fatal(err)
	}
}

// copy copies the path /x out of the container, where it is a "file", a "link" or a "directory" at the moment.
func (c copies) copy(kind, destination string) error {
	c.t.Helper()
	var packed bytes.Buffer
	source := filepath.Join(c.container, kind)
	info, err := os.Lstat(source)
	c.must(err, archive.Pack(&packed, source, "x", nil))
	err = (&cpOptions{}).save(&packed, destination, "x", info.Mode())
	if written, readErr := os.ReadDir(c.victim); readErr != nil || len(written) > 0 {
		c.t.Fatalf("the copy of a %s to %s has written through a link: %v, %v", kind, destination, written, readErr)
	}
	return err
}

// kindAt describes a local path in the words of copy.
func kindAt(path string) string {
	switch info, err := os.Lstat(path); {
	case err != nil:
		return "nothing"
	case info.IsDir():
		return "directory"
	case info.Mode().IsRegular():
		return "file"
	}
	return "link"
}

func TestTwoCopiesWithTheSameArguments(t *testing.T) {
	const refused = ""
	// For each destination: where a first file, link and directory land.
	for destination, lands := range map[string][3]string{
		"missing":  {"missing", "missing", "missing"},
		"missing/": {refused, refused, "missing"},
		"dir":      {"dir/x", "dir/x", "dir/x"},
		"dir/":     {"dir/x", "dir/x", "dir/x"},
		"to-dir":   {"real/x", refused, refused},
		"to-dir/":  {"real/x", "real/x", "real/x"},
		"to-file":  {refused, refused, refused},
		"to-file/": {refused, refused, refused},
	} {
		kinds := []string{"file", "link", "directory"}
		for i, first := range kinds {
			for _, second := range kinds {
				t.Run(fmt.Sprint(first, " and ", second, " to ", destination), func(t *testing.T) {
					c := newCopies(t)
					err := c.copy(first, destination)
					if (err != nil) != (lands[i] == refused) || err == nil && kindAt(lands[i]) != first {
						t.Fatalf("the first copy gives %v, and there is %s at %q", err, kindAt(lands[i]), lands[i])
					}
					madeLink, repeats := err == nil && first == "link", err == nil && first == second
					switch err := c.copy(second, destination); {
					case madeLink && !errkind.Is(err, errkind.Refused):
						t.Errorf("the second copy gives %v, want a refusal", err)
					case repeats && !madeLink && err != nil:
						t.Errorf("the copy cannot be repeated: %v", err)
					}
					if kept, err := os.ReadFile("to-file"); string(kept) != "old" || kindAt("to-dir") != "link" {
						t.Errorf("one of the user's links or its file has changed: %q, %v", kept, err)
					}
				})
			}
		}
	}
}

func TestCopiedLinkIsNeverFollowedOutside(t *testing.T) {
	c := newCopies(t)
	here, err := os.Getwd()
	c.must(err, c.copy("link", "out"), c.copy("directory", "tree"), c.copy("link", "before"), os.Rename("before", "moved"),
		os.Symlink("out", "own"), os.Symlink(here+"/tree/inner", "dir/absolute"), os.Symlink("../own", "dir/up"), os.Symlink("tree", "to-tree"))
	for _, link := range []string{
		"out", here + "/out", "./dir/../out", "to-dir/../out", "moved", "tree/inner", "to-tree/inner", "own", "dir/absolute", "dir/up",
	} {
		for _, suffix := range []string{"", "/", "/.", "//new"} {
			for _, kind := range []string{"file", "link", "directory"} {
				if err := c.copy(kind, link+suffix); !errkind.Is(err, errkind.Refused) {
					t.Errorf("the copy of a %s to %s gives %v, want a refusal", kind, link+suffix, err)
				}
			}
		}
	}
}

func TestCopiedLinkIsFollowedBelowItsDirectory(t *testing.T) {
	for target, isFollowed := range map[string]bool{
		"v2": true, "./v2/": true, "latest": true, "v2/../v2": true,
		".": false, "..": false, "../real": false, "v2/../../real": false, "../app/v2": false, "inner": false, "own": false,
		"file": false, "missing": false, "current": false,
	} {
		t.Run(target, func(t *testing.T) {
			c := newCopies(t)
			app := filepath.Join(c.container, "directory")
			c.must(os.Mkdir(app+"/v2", 0o700), os.Symlink("v2", app+"/latest"), os.Symlink(target, app+"/current"))
			c.must(c.copy("directory", "app"), os.Symlink(c.victim, "app/own"))

			for destination, hasSlash := range map[string]bool{"app/current": false, "app/current/": true, "app/current/x": true} {
				for _, kind := range []string{"file", "directory"} {
					err := c.copy(kind, destination)
					landed, isRefused := kindAt("app/v2/x") == kind, errkind.Is(err, errkind.Refused)
					if want := isFollowed && hasSlash; landed != want || isRefused == want {
						t.Errorf("the copy of a %s to %s gives %v, and has landed: %t", kind, destination, err, landed)
					}
					c.must(os.RemoveAll("app/v2/x"))
				}
			}
		})
	}
}

func TestOwnLinksAreFollowed(t *testing.T) {
	c := newCopies(t)
	here, err := os.Getwd()
	c.must(err, os.Symlink(here+"/real", "absolute"), os.Symlink("../to-dir/", "dir/chain"))
	for _, destination := range []string{"absolute", here + "/to-dir", "dir/chain"} {
		c.must(c.copy("file", destination), os.Remove("real/x"))
	}
}
