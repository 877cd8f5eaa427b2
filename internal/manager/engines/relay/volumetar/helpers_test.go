//go:build linux

package volumetar

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"holdfast/internal/testsupport/prereq"
)

// tester is what testing.T and rapid.T have in common.
type tester interface {
	Helper()
	Fatalf(format string, args ...any)
}

func must(t tester, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%v", err)
	}
}

func isRoot() bool { return os.Geteuid() == 0 }

func needRoot(t testing.TB) {
	t.Helper()
	if !isRoot() {
		prereq.Need(t, errors.New("the user is not root"), "run the tests as root")
	}
}

// tempDir returns a directory that is removed even if it has become very deep or read-only.
func tempDir(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	t.Cleanup(func() { must(t, Clear(dir)) })
	return dir
}

// mounted returns the root of a new file system in memory. Only the calling goroutine can see it.
func mounted(t *testing.T, kind, options string) string {
	t.Helper()
	needRoot(t)
	dir := t.TempDir()

	// The thread stays locked, so that it ends with the test, and its namespace with it.
	runtime.LockOSThread()
	prereq.Need(t, unix.Unshare(unix.CLONE_NEWNS), "run the tests with CAP_SYS_ADMIN")
	must(t, unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""))
	must(t, unix.Mount(kind, dir, kind, 0, options))
	t.Cleanup(func() { must(t, unix.Unmount(dir, 0)) })
	return dir
}

// shell runs a script in dir, and fails on any message.
func shell(t tester, dir, script string, input []byte) []byte {
	t.Helper()
	var messages bytes.Buffer
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir, cmd.Stdin, cmd.Stderr = dir, bytes.NewReader(input), &messages
	out, err := cmd.Output()
	if err != nil || messages.Len() > 0 {
		t.Fatalf("%s: %v\n%s", script, err, &messages)
	}
	return out
}

func pack(t tester, dir string) ([]byte, Summary) {
	t.Helper()
	var archive bytes.Buffer
	summary, err := Pack(&archive, dir, false)
	must(t, err)
	return archive.Bytes(), summary
}

// roundTrip copies source to target, and checks that the copy is exact.
func roundTrip(t tester, source, target string) []byte {
	t.Helper()
	want := snapshot(t, source)
	archive, packed := pack(t, source)
	unpacked, err := Unpack(bytes.NewReader(archive), target)
	must(t, err)

	if packed != unpacked || packed.Files != int64(len(want)-1) {
		t.Fatalf("of %d files, Pack reports %+v and Unpack %+v", len(want)-1, packed, unpacked)
	}
	sameFiles(t, want, snapshot(t, target))
	sameFiles(t, want, snapshot(t, source))
	return archive
}

func wantRefusal(t tester, err error, reason string) {
	t.Helper()
	if refusal, ok := errors.AsType[ArchiveError](err); !ok || !strings.Contains(refusal.Reason, reason) {
		t.Fatalf("got %v (%T), want an ArchiveError with %q", err, err, reason)
	}
}

func wantError(t tester, err error, message string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), message) {
		t.Fatalf("got %v, want an error with %q", err, message)
	}
}

// facts is what a copy must keep of a file. The tests gather it without the code under test.
type facts struct {
	Mode, Owner, Mtime, Atime string
	Size                      int64
	Device, Links             uint64
	FirstName, Contents       string
	Xattrs                    map[string]string
}

func sameFiles(t tester, want, got map[string]facts) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatalf("the files differ (-want +got):\n%s", diff)
	}
}

// blur removes the facts that another program does not keep.
func blur(files map[string]facts, remove func(*facts)) map[string]facts {
	blurred := map[string]facts{}
	for name, f := range files {
		remove(&f)
		blurred[name] = f
	}
	return blurred
}

func snapshot(t tester, dir string) map[string]facts {
	t.Helper()
	s := snapshotter{t: t, files: map[string]facts{}, firstNames: map[uint64]string{}, buffer: make([]byte, 64<<10)}
	s.add(dir, ".")
	return s.files
}

type snapshotter struct {
	t          tester
	files      map[string]facts
	firstNames map[uint64]string
	buffer     []byte
}

func (s *snapshotter) add(path, name string) {
	var stat unix.Stat_t
	must(s.t, unix.Lstat(path, &stat))
	if s.firstNames[stat.Ino] == "" {
		s.firstNames[stat.Ino] = name
	}
	f := facts{
		Mode: fmt.Sprintf("%o", stat.Mode), Owner: fmt.Sprint(stat.Uid, stat.Gid), Mtime: fmt.Sprint(stat.Mtim), Atime: fmt.Sprint(stat.Atim),
		Device: stat.Rdev, Links: uint64(stat.Nlink), FirstName: s.firstNames[stat.Ino], Xattrs: s.xattrs(path),
	}

	switch stat.Mode & unix.S_IFMT {
	case unix.S_IFLNK:
		var err error
		f.Contents, err = os.Readlink(path)
		must(s.t, err)
		f.Atime = "" // reading a link changes it
	case unix.S_IFREG:
		f.Size, f.Contents = stat.Size, s.digest(path)
	case unix.S_IFDIR:
		dir, err := os.OpenFile(path, os.O_RDONLY|unix.O_NOATIME, 0)
		must(s.t, err)
		defer dir.Close()
		children, err := dir.Readdirnames(0)
		must(s.t, err)
		slices.Sort(children)
		for _, child := range children {
			s.add(fmt.Sprintf("/proc/self/fd/%d/%s", dir.Fd(), child), name+"/"+child)
		}
	}
	s.files[name] = f
}

func (s *snapshotter) xattrs(path string) map[string]string {
	size, err := unix.Llistxattr(path, s.buffer)
	must(s.t, err)

	xattrs := map[string]string{}
	for name := range strings.SplitSeq(string(s.buffer[:size]), "\x00") {
		if name != "" && name != "security.selinux" {
			size, err := unix.Lgetxattr(path, name, s.buffer)
			must(s.t, err)
			xattrs[name] = string(s.buffer[:size])
		}
	}
	return xattrs
}

// digest covers the data of a file and the places of its holes.
func (s *snapshotter) digest(path string) string {
	file, err := os.OpenFile(path, os.O_RDONLY|unix.O_NOATIME, 0)
	must(s.t, err)
	defer file.Close()

	sum := sha256.New()
	for end := int64(0); ; {
		start, err := file.Seek(end, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) {
			return fmt.Sprintf("%x", sum.Sum(nil))
		}
		must(s.t, err)
		end, err = file.Seek(start, unix.SEEK_HOLE)
		must(s.t, err)

		data := make([]byte, end-start)
		_, err = file.ReadAt(data, start)
		must(s.t, err)
		sum.Write(append(fmt.Appendln(nil, start, end), data...))
	}
}

// writeSparse makes a file with a page of data at each offset.
func writeSparse(t tester, path string, size int64, offsets ...int64) {
	t.Helper()
	file, err := os.Create(path)
	must(t, err)
	for _, offset := range offsets {
		_, err := file.WriteAt(bytes.Repeat(fmt.Appendf(nil, "%15d\n", offset), 256), offset)
		must(t, err)
	}
	must(t, errors.Join(file.Truncate(size), file.Close()))
}

func setACL(t tester, path, name, text string) {
	t.Helper()
	rules, ok := parseACL(text)
	if !ok {
		t.Fatalf("invalid ACL %q", text)
	}
	must(t, unix.Lsetxattr(path, name, []byte(rules.value()), 0))
}

const (
	someACL       = "user::rwx,user:54321:r-x,group::r--,group:54322:rw-,mask::rwx,other::---"
	netCapability = "\x01\x00\x00\x02\x00\x20\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
)

// ordinaryTree fills a directory with what every tar format can carry.
func ordinaryTree(t tester, dir string) {
	t.Helper()
	shell(t, dir, `
		mkdir -p a/b/c empty locked
		echo hello >a/file; : >a/b/nothing; echo inside >locked/file; seq 1000 >a.txt
		ln a/file a/b/c/same; ln -s ../nowhere a/link; mkfifo fifo
		chmod 4751 a.txt; chmod 2750 a/b; chmod 1777 empty; chmod 555 locked`, nil)
}

// foreign returns an archive that package archive/tar has written. A file holds as many x as its size says.
func foreign(t tester, headers ...tar.Header) []byte {
	t.Helper()
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for _, h := range headers {
		if h.Typeflag != tar.TypeXGlobalHeader {
			h.Uid, h.Gid, h.Mode = os.Geteuid(), os.Getegid(), h.Mode|0o700
		}
		must(t, w.WriteHeader(&h))
		if h.Typeflag == tar.TypeReg {
			_, err := w.Write(bytes.Repeat([]byte("x"), int(h.Size)))
			must(t, err)
		}
	}
	must(t, w.Close())
	return archive.Bytes()
}

func fileHeader(name string) tar.Header {
	return tar.Header{Typeflag: tar.TypeReg, Name: name, Size: 3}
}
func dirHeader(name string) tar.Header { return tar.Header{Typeflag: tar.TypeDir, Name: name} }

func symlinkHeader(name, target string) tar.Header {
	return tar.Header{Typeflag: tar.TypeSymlink, Name: name, Linkname: target}
}

func hardLinkHeader(name, target string) tar.Header {
	return tar.Header{Typeflag: tar.TypeLink, Name: name, Linkname: target}
}

// withRecords returns an archive of one file that has records which package archive/tar refuses to write.
func withRecords(t tester, size int64, keysAndValues ...string) []byte {
	t.Helper()
	var records []byte
	for pair := range slices.Chunk(keysAndValues, 2) {
		records = appendRecord(records, pair[0], pair[1])
	}
	return append(appendRecords(nil, typeRecords, records), foreign(t, tar.Header{Typeflag: tar.TypeReg, Name: "file", Size: size})...)
}

// sandbox is a volume beside files that no archive may touch.
type sandbox struct{ parent, volume, outside string }

func newSandbox(t testing.TB) sandbox {
	t.Helper()
	parent := tempDir(t)
	s := sandbox{parent, filepath.Join(parent, "volume"), filepath.Join(parent, "outside")}
	must(t, errors.Join(os.Mkdir(s.volume, 0o755), os.Mkdir(s.outside, 0o755), os.WriteFile(s.outside+"/secret", []byte("secret"), 0o600)))
	return s
}

// unpack fails the test if anything outside the volume changes. It leaves the volume empty.
func (s sandbox) unpack(t tester, archive []byte) error {
	t.Helper()
	surroundings := func() map[string]facts {
		files := snapshot(t, s.parent)
		delete(files, "./volume")
		return files
	}
	before := surroundings()
	_, err := Unpack(bytes.NewReader(archive), s.volume)
	linked := snapshot(t, s.outside)["./secret"].Links

	must(t, Clear(s.volume))
	sameFiles(t, before, surroundings())
	if linked != 1 {
		t.Fatalf("the file outside has got %d names", linked)
	}
	return err
}
