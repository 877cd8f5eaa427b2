//go:build linux

package volumetar

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/sys/unix"
)

// smallArchive has every part of the format.
func smallArchive(t testing.TB) []byte {
	t.Helper()
	dir := tempDir(t)
	shell(t, dir, "mkdir d; echo data >d/f; ln d/f g", nil)
	writeSparse(t, dir+"/sparse", 1<<20+10, 1<<20)
	must(t, unix.Setxattr(dir, "user.a", []byte("b"), 0))
	archive, _ := pack(t, dir)
	return archive
}

// readAll does what Unpack does with its input, and writes nothing.
func readAll(archive []byte) error {
	r, err := newReader(bytes.NewReader(archive))
	for err == nil {
		var e *entry
		if e, err = r.next(); e == nil {
			break
		}
		for left := e.dataSize(); left > 0 && err == nil; left -= bufferSize {
			_, err = r.take(left)
		}
	}
	return err
}

func TestEveryTruncationIsRefused(t *testing.T) {
	s := newSandbox(t)
	for name, archive := range map[string][]byte{"own": smallArchive(t), "foreign": foreign(t, dirHeader("d"), fileHeader("d/f"))} {
		t.Run(name, func(t *testing.T) {
			must(t, s.unpack(t, archive))
			for size := range len(archive) {
				reason := "truncated"
				if size < blockSize {
					reason = ""
				}
				wantRefusal(t, readAll(archive[:size]), reason)
				if size%(blockSize/2) == 0 {
					wantRefusal(t, s.unpack(t, archive[:size]), reason)
				}
			}
		})
	}
}

func TestEveryFlippedByteIsRefused(t *testing.T) {
	archive := smallArchive(t)
	for i := range archive {
		flip := byte(1) << (i % 8)
		archive[i] ^= flip
		if _, ok := errors.AsType[ArchiveError](readAll(archive)); !ok {
			t.Fatalf("a flip at %d: got %v", i, readAll(archive))
		}
		archive[i] ^= flip
	}

	archive[bytes.Index(archive, []byte("data\n"))]++
	wantRefusal(t, newSandbox(t).unpack(t, archive), "checksum")
}

func TestMissingBlocksAreRefused(t *testing.T) {
	archive := smallArchive(t)
	for from := 0; from < len(archive); from += blockSize {
		for to := from + blockSize; to <= len(archive); to += blockSize {
			// Without the mark and the trailer, the root's entry is a plain archive.
			rest := slices.Concat(archive[:from], archive[to:])
			isPlain := from <= blockSize && !bytes.Contains(rest, []byte(trailerPrefix))
			if !isPlain && readAll(rest) == nil {
				t.Errorf("the archive is accepted without the bytes from %d to %d", from, to)
			}
		}
	}
}

func TestBadInputIsExplained(t *testing.T) {
	archive := smallArchive(t)
	noise := strings.Repeat("noise", 200)
	global := func(key, value string) []byte {
		return foreign(t, tar.Header{Typeflag: tar.TypeXGlobalHeader, PAXRecords: map[string]string{key: value}}, fileHeader("f"))
	}
	sparse := func(stored int64, size, extents string) []byte {
		return withRecords(t, stored, "GNU.sparse.size", size, "GNU.sparse.map", extents)
	}

	s := newSandbox(t)
	for _, test := range []struct {
		name   string
		input  []byte
		reason string
	}{
		{"nothing", nil, "is empty"},
		{"zeros", make([]byte, 10240), "zeros"},
		{"short text", []byte("hello\n"), "not a tar archive"},
		{"long text", []byte(noise), "not a tar archive"},
		{"short gzip", []byte("\x1f\x8b\x08"), "gzip -dc"},
		{"long gzip", []byte("\x1f\x8b\x08" + noise), "gzip -dc"},
		{"zstd", []byte("\x28\xb5\x2f\xfd" + noise), "zstd -dc"},
		{"xz", []byte("\xfd7zXZ\x00" + noise), "xz -dc"},
		{"bzip2", []byte("BZh9" + noise), "bzip2 -dc"},
		{"zip", []byte("PK\x03\x04" + noise), "zip archive"},
		{"age", []byte("age-encryption.org/v1\n" + noise), "age --decrypt"},
		{"armored age", []byte("-----BEGIN AGE ENCRYPTED FILE-----\n"), "age --decrypt"},
		{"a byte after the end", slices.Concat(archive, make([]byte, bufferSize), []byte{1}), "data follows its end"},
		{"two archives", slices.Concat(archive, archive), "data follows its end"},
		{"a second try after a first", slices.Concat(archive[:2*blockSize], archive), "another archive"},
		{"no mark", archive[2*blockSize:], "start is missing"},
		{"a later format", global(keyComment, markPrefix+"2"), "unknown format"},
		{"a global owner", global(keyUID, "5"), "global record"},
		{"a part of a set of tapes", foreign(t, tar.Header{Typeflag: 'M', Name: "f"}), "has the type 'M'"},
		{"file flags", withRecords(t, 0, "SCHILY.fflags", "schg"), "SCHILY.fflags"},
		{"an ACL with names", withRecords(t, 0, keyAccessACL, "user::rw-,user:ann:r--"), "tar --xattrs"},
		{"the owner that chown ignores", withRecords(t, 0, keyUID, "4294967295"), "uid"},
		{"a negative size", withRecords(t, 0, keySize, "-1"), "size"},
		{"a NUL in a name", withRecords(t, 0, keyPath, "a\x00b"), "name"},
		{"huge records", withRecords(t, 0, keyComment, strings.Repeat("x", maxRecords)), "exceed"},
		{"extents that overlap", sparse(4, "10", "0,2,1,2"), "sparse file"},
		{"an extent beyond the end", sparse(4, "10", "8,4"), "sparse file"},
		{"an extent that overflows", sparse(4, "10", "9223372036854775807,4"), "sparse file"},
		{"extents without data", sparse(0, "10", "0,4"), "sparse file"},
		{"an unknown sparse format", withRecords(t, 0, keySparseMajor, "2"), "sparse format"},
	} {
		t.Run(test.name, func(t *testing.T) { wantRefusal(t, s.unpack(t, test.input), test.reason) })
	}

	// The name of the first file is where other formats have their magic number.
	must(t, s.unpack(t, foreign(t, fileHeader("BZh9"))))
	must(t, s.unpack(t, global(keyComment, "as from git archive")))
}

type hostileArchive struct {
	name    string
	headers []tar.Header
	reason  string // empty if the archive is harmless
}

func hostileArchives(outside string) []hostileArchive {
	type list = []tar.Header
	out, secret := symlinkHeader("link", outside), symlinkHeader("link", outside+"/secret")
	return []hostileArchive{
		{"parent", list{fileHeader("../outside/new")}, "out of the volume"},
		{"parent in the middle", list{dirHeader("d"), fileHeader("d/../../outside/new")}, "out of the volume"},
		{"parent itself", list{dirHeader("..")}, "out of the volume"},
		{"absolute name", list{fileHeader(outside + "/new")}, "out of the volume"},
		{"root as a link", list{symlinkHeader(".", outside), fileHeader("new")}, "root"},
		{"file through a link", list{out, fileHeader("link/new")}, "symbolic link"},
		{"file through a relative link", list{symlinkHeader("link", ".."), fileHeader("link/outside/new")}, "symbolic link"},
		{"file through a link to the inside", list{symlinkHeader("link", "."), fileHeader("link/new")}, "symbolic link"},
		{"directory over a link", list{out, dirHeader("link")}, "symbolic link"},
		{"file over a link", list{secret, fileHeader("link")}, "twice"},
		{"file over a dangling link", list{symlinkHeader("link", outside+"/new"), fileHeader("link")}, "twice"},
		{"FIFO over a link", list{secret, {Typeflag: tar.TypeFifo, Name: "link"}}, "twice"},
		{"link over a directory", list{dirHeader("link"), out}, "twice"},
		{"file twice", list{fileHeader("f"), fileHeader("./f")}, "twice"},
		{"file through a FIFO", list{{Typeflag: tar.TypeFifo, Name: "p"}, fileHeader("p/f")}, "used as a directory"},
		{"hard link to the parent", list{hardLinkHeader("h", "../outside/secret")}, "hard link"},
		{"absolute hard link", list{hardLinkHeader("h", outside+"/secret")}, "hard link"},
		{"hard link through a link", list{out, hardLinkHeader("h", "link/secret")}, "hard link"},
		{"hard link to a directory", list{dirHeader("d"), hardLinkHeader("h", "d")}, "hard link"},
		{"hard link to nothing", list{hardLinkHeader("h", "h")}, "hard link"},
		{"file over a hard link to a link", list{secret, hardLinkHeader("h", "link"), fileHeader("h")}, "twice"},
		{"endless depth", list{fileHeader(strings.Repeat("d/", maxDepth) + "f")}, "levels deep"},
		{"hard link to a link", list{secret, hardLinkHeader("h", "link")}, ""},
		{"link with a mode", list{{Typeflag: tar.TypeSymlink, Name: "link", Linkname: outside + "/secret", Mode: 0o4777}}, ""},
	}
}

func TestHostileArchivesStayInside(t *testing.T) {
	s := newSandbox(t)
	for _, test := range hostileArchives(s.outside) {
		t.Run(test.name, func(t *testing.T) {
			if err := s.unpack(t, foreign(t, test.headers...)); test.reason == "" {
				must(t, err)
			} else {
				wantRefusal(t, err, test.reason)
			}
		})
	}
}

// Each run syncs the file system, so fuzz with TMPDIR in memory.
func FuzzUnpack(f *testing.F) {
	f.Add(smallArchive(f))
	f.Add(withRecords(f, 4, "GNU.sparse.size", "10", "GNU.sparse.map", "1,2,5,2", keyAccessACL, someACL))
	for _, test := range hostileArchives("../outside") {
		if archive := foreign(f, test.headers...); len(archive) < 8192 {
			f.Add(archive)
		}
	}

	s := newSandbox(f)
	f.Fuzz(func(t *testing.T, archive []byte) {
		// Few mutations would get past the checksum of a header.
		archive = bytes.Clone(archive)
		for part := range slices.Chunk(archive, blockSize) {
			if len(part) == blockSize && bytes.HasPrefix((*block)(part).magic(), []byte("ustar")) {
				(*block)(part).seal()
			}
		}

		if err := s.unpack(t, archive); err == nil {
			must(t, readAll(archive))
		}
	})
}

func TestBrokenInputIsNotBlamedOnTheArchive(t *testing.T) {
	archive := smallArchive(t)
	broken := errors.New("broken")
	for _, size := range []int{0, 100, 5000, len(archive)} {
		_, err := Unpack(io.MultiReader(bytes.NewReader(archive[:size]), iotest.ErrReader(broken)), tempDir(t))
		if !errors.Is(err, broken) {
			t.Errorf("after %d bytes: got %v", size, err)
		}
	}
}

func TestUnpackNeedsAnEmptyDirectory(t *testing.T) {
	archive := smallArchive(t)
	for contents, isEmpty := range map[string]bool{
		"touch f": false, "mkdir d": false, "mkdir lost+found": true, "mkdir -p lost+found/f": false,
	} {
		dir := tempDir(t)
		shell(t, dir, contents, nil)
		usage, err := Measure(dir)
		must(t, err)
		if _, err := Unpack(bytes.NewReader(archive), dir); (err == nil) != isEmpty || usage.IsEmpty != isEmpty {
			t.Errorf("after %s: Unpack returns %v, and Measure %+v", contents, err, usage)
		}
	}

	source, target := tempDir(t), tempDir(t)
	shell(t, source, "mkdir lost+found; touch lost+found/f", nil)
	shell(t, target, "mkdir lost+found", nil)
	roundTrip(t, source, target)
}

func TestFullDisk(t *testing.T) {
	source := tempDir(t)
	shell(t, source, "head -c 2000000 /dev/zero >large; touch 1 2 3 4 5", nil)
	archive, _ := pack(t, source)

	for _, options := range []string{"size=1m", "nr_inodes=3"} {
		t.Run(options, func(t *testing.T) {
			_, err := Unpack(bytes.NewReader(archive), mounted(t, "tmpfs", options))
			wantError(t, err, "disk is full")
		})
	}
}

func TestFileSystemWithoutAttributes(t *testing.T) {
	archive := smallArchive(t)
	_, err := Unpack(bytes.NewReader(archive), mounted(t, "ramfs", ""))
	wantError(t, err, `extended attribute "user.a"`)
}

func TestVerifyNoticesEachDifference(t *testing.T) {
	dir := tempDir(t)
	must(t, os.WriteFile(dir+"/f", nil, 0o644))
	must(t, unix.Setxattr(dir+"/f", "user.a", []byte("1"), 0))
	fd, err := openRoot(dir)
	must(t, err)
	defer release(fd)
	file, buffer := inode{fd, "f"}, make([]byte, xattrBufferSize)
	var stat unix.Stat_t
	must(t, file.stat(&stat))

	for what, change := range map[string]func(*entry){
		"owner":              func(e *entry) { e.gid++ },
		"mode":               func(e *entry) { e.mode |= unix.S_ISGID },
		"size":               func(e *entry) { e.size++ },
		"device":             func(e *entry) { e.device++ },
		"modification time":  func(e *entry) { e.mtime.Nsec ^= 1 },
		"access time":        func(e *entry) { e.atime.Nsec ^= 1 },
		`attribute "user.a"`: func(e *entry) { e.xattrs = []xattr{{"user.a", "2"}} },
		`attribute "user.b"`: func(e *entry) { e.xattrs = []xattr{{"user.b", ""}} },
	} {
		e := entryOf("f", &stat)
		must(t, verify(file, &e, buffer))
		change(&e)
		wantError(t, verify(file, &e, buffer), what)
	}

	// Linux accepts this ACL, and stores only a mode.
	plain, _ := parseACL("user::rwx,group::---,other::---")
	wantError(t, newSandbox(t).unpack(t, withRecords(t, 0, xattrPrefix+accessACL, plain.value())), "did not keep")
}
