package archive

import (
	"archive/tar"
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// archiveOf builds an archive from entries such as "top/", "top/file", "top/link -> target" and "top/hard => target".
func archiveOf(t testing.TB, entries ...string) []byte {
	var b bytes.Buffer
	out := tar.NewWriter(&b)
	for _, e := range entries {
		h := &tar.Header{Name: e, Typeflag: tar.TypeReg, Mode: 0o4755, Size: 3}
		if name, to, ok := strings.Cut(e, " -> "); ok {
			h = &tar.Header{Name: name, Typeflag: tar.TypeSymlink, Linkname: to}
		} else if name, to, ok := strings.Cut(e, " => "); ok {
			h = &tar.Header{Name: name, Typeflag: tar.TypeLink, Linkname: to}
		} else if strings.HasSuffix(e, "/") {
			h = &tar.Header{Name: e, Typeflag: tar.TypeDir, Mode: 0o755}
		}
		check(t, out.WriteHeader(h))
		_, err := out.Write([]byte("new")[:h.Size])
		check(t, err)
	}
	check(t, out.Close())
	return b.Bytes()
}

// describe lists the files below dir, except for those of the target.
func describe(t testing.TB, dir string) string {
	var lines []string
	check(t, filepath.WalkDir(dir, func(at string, d fs.DirEntry, err error) error {
		switch {
		case d.Name() == "target" && d.IsDir():
			return filepath.SkipDir
		case err != nil || d.Name() == "target" || at == dir:
			return err
		}
		info, err := d.Info()
		content, _ := os.Readlink(at)
		if d.Type().IsRegular() {
			data, _ := os.ReadFile(at)
			content = string(data)
		}
		lines = append(lines, strings.TrimSpace(fmt.Sprint(at[len(dir)+1:], " ", info.Mode(), " ", content)))
		return err
	}))
	return strings.Join(lines, ", ")
}

// extractBesideVictim extracts an archive, and fails the test if anything outside the target has changed.
func extractBesideVictim(t *testing.T, data func(dir string) []byte) error {
	dir := t.TempDir()
	check(t, os.WriteFile(filepath.Join(dir, "victim"), []byte("old"), 0o600))
	before := describe(t, dir)
	archive := data(dir)
	top, err := tar.NewReader(bytes.NewReader(archive)).Next()
	isDir := err == nil && top.Typeflag == tar.TypeDir
	err = Extract(bytes.NewReader(archive), filepath.Join(dir, "target"), isDir, func(string) {})
	if after := describe(t, dir); after != before {
		t.Errorf("the files outside the target were %q, and are now %q", before, after)
	}
	check(t, filepath.WalkDir(dir, func(at string, d fs.DirEntry, _ error) error { // so that an ordinary user can remove them
		if d.IsDir() {
			return os.Chmod(at, 0o700)
		}
		return nil
	}))
	return err
}

func TestHostileArchiveWritesNothingOutside(t *testing.T) {
	for name, c := range map[string]struct {
		entries []string
		refused bool
	}{
		"parent":                  {[]string{"top/", "top/../victim"}, true},
		"deep parent":             {[]string{"top/", "top/a/", "top/a/../../victim"}, true},
		"absolute":                {[]string{"top/", "top/DIR/victim"}, true},
		"neighbor":                {[]string{"top/", "victim"}, true},
		"neighbor of a file":      {[]string{"top", "victim"}, false},
		"other name":              {[]string{"victim"}, false},
		"through a relative link": {[]string{"top/", "top/up -> ..", "top/up/victim"}, true},
		"through an absolute one": {[]string{"top/", "top/up -> DIR", "top/up/victim"}, true},
		"through a link on top":   {[]string{"top -> DIR", "top/victim"}, false},
		"onto a link":             {[]string{"top/", "top/f -> ../victim", "top/f"}, false},
		"directory onto a link":   {[]string{"top/", "top/d -> ..", "top/d/"}, true},
		"link onto a directory":   {[]string{"top/", "top/d/", "top/d -> ../victim"}, true},
		"hard link":               {[]string{"top/", "top/f => top/../victim", "top/f"}, true},
		"hard link on top":        {[]string{"top => x/victim"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			err := extractBesideVictim(t, func(dir string) []byte {
				return archiveOf(t, strings.Split(strings.ReplaceAll(strings.Join(c.entries, "\n"), "DIR", dir), "\n")...)
			})
			if (err != nil) != c.refused {
				t.Errorf("got the error %v", err)
			}
		})
	}
}

func FuzzExtract(f *testing.F) {
	f.Add(archiveOf(f, "top/", "top/up -> ..", "top/a/", "top/a/f", "top/h => top/a/f", "top/up/victim"))
	f.Fuzz(func(t *testing.T, data []byte) {
		extractBesideVictim(t, func(string) []byte { return data }) //nolint:errcheck // most archives are invalid
	})
}

func TestRoundTrip(t *testing.T) {
	source, copied := filepath.Join(t.TempDir(), "a"), filepath.Join(t.TempDir(), "b")
	entries := []string{"./", "./d/", "./d/f", "./h => ./d/f", "./l -> /etc/passwd", "./\xe9/", "./\xe9/\xff => ./h"}
	check(t, Extract(bytes.NewReader(archiveOf(t, entries...)), source, true, nil))
	var b bytes.Buffer
	check(t, Pack(&b, source, "name", nil))
	check(t, Extract(&b, copied, true, nil))
	const want = "d drwxr-xr-x, d/f -rwxr-xr-x new, h -rwxr-xr-x new, l Lrwxrwxrwx /etc/passwd, " + // without setuid
		"\xe9 drwxr-xr-x, \xe9/\xff -rwxr-xr-x new" // names need not be UTF-8
	if first, second := describe(t, source), describe(t, copied); first != want || second != want {
		t.Errorf("got %q, and then %q", first, second)
	}
}

func TestBrokenCopyKeepsTheOldFile(t *testing.T) {
	dir := t.TempDir()
	check(t, os.WriteFile(filepath.Join(dir, "f"), []byte("old"), 0o600))
	const headerAndOneByte = 513
	err := Extract(bytes.NewReader(archiveOf(t, "f")[:headerAndOneByte]), filepath.Join(dir, "f"), false, nil)
	if got := describe(t, dir); err == nil || got != "f -rw------- old" {
		t.Errorf("got %q and the error %v", got, err)
	}
}

func TestBrokenCopyLeavesNoPartOfAFile(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new")
	const upToTheLastFilesFirstByte = 5*512 + 1
	err := Extract(bytes.NewReader(archiveOf(t, "./", "./d/", "./d/whole", "./d/cut")[:upToTheLastFilesFirstByte]), dir, true, nil)
	if got := describe(t, dir); err == nil || got != "d drwxr-xr-x, d/whole -rwxr-xr-x new" {
		t.Errorf("got %q and the error %v", got, err)
	}
}

func TestTargetIsNeverFollowed(t *testing.T) {
	for name, c := range map[string]struct {
		entries []string
		isDir   bool
		refused bool
	}{
		"a directory":                     {[]string{"top/", "top/f"}, true, true},
		"a file":                          {[]string{"top"}, false, false},
		"a link instead of the directory": {[]string{"top -> other"}, true, true},
	} {
		target, outside := filepath.Join(t.TempDir(), "link"), t.TempDir()
		check(t, os.Symlink(outside, target))
		err := Extract(bytes.NewReader(archiveOf(t, c.entries...)), target, c.isDir, nil)
		if written := describe(t, outside); written != "" || (err != nil) != c.refused {
			t.Errorf("%s: wrote %q outside, with the error %v", name, written, err)
		}
	}
}

func TestOmit(t *testing.T) {
	for _, top := range []string{"top/", "./", "/"} {
		data := archiveOf(t, top, top+"d/", top+"d/f", top+"f", top+"\xff")
		var filtered bytes.Buffer
		omits := func(name string) bool { return name == "d/f" }
		check(t, Omit(&filtered, bytes.NewReader(data), omits))
		dir := t.TempDir()
		check(t, Extract(&filtered, dir, true, nil))
		if got := describe(t, dir); got != "d drwxr-xr-x, f -rwxr-xr-x new, \xff -rwxr-xr-x new" {
			t.Errorf("%s: got %q", top, got)
		}
		if Omit(io.Discard, io.MultiReader(bytes.NewReader(data), iotest.ErrReader(io.ErrClosedPipe)), omits) == nil {
			t.Errorf("%s: an error at the end of the stream was lost", top)
		}
	}
}

// A later copy trusts a link without the mark, so an archive must not be able to create one.
func TestLinksAreMarked(t *testing.T) {
	target := t.TempDir()
	check(t, os.Symlink("..", filepath.Join(target, "own")))
	entries := []string{"./", "./link -> /", "./d/", "./d/dangling -> nothing", "./hard => ./link", "./stolen => ./own"}
	if err := Extract(bytes.NewReader(archiveOf(t, entries...)), target, true, nil); err == nil {
		t.Error("the archive has given the user's own link another name")
	}
	for name, want := range map[string]bool{"link": true, "d/dangling": true, "hard": true, "own": false, "d": false} {
		info, err := os.Lstat(filepath.Join(target, name))
		check(t, err)
		if IsCopiedLink(info) != want {
			t.Errorf("%s counts as a copied link: %v", name, !want)
		}
	}
	if _, err := os.Lstat(filepath.Join(target, "stolen")); err == nil {
		t.Error("the refused link exists")
	}
}
