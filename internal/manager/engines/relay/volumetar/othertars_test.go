//go:build linux

package volumetar

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/internal/testsupport/prereq"
)

func needGNUTar(t testing.TB) {
	t.Helper()
	version, err := exec.Command("tar", "--version").Output()
	if err == nil && !bytes.Contains(version, []byte("GNU tar")) {
		err = errors.New("tar is not GNU tar")
	}
	prereq.Need(t, err, "install GNU tar")
}

func withoutAtime(f *facts) { f.Atime = "" }

func TestGNUTarExtractsTheArchive(t *testing.T) {
	needGNUTar(t)
	for _, tr := range awkwardTrees() {
		t.Run(tr.name, func(t *testing.T) {
			source, target := tr.make(t), tempDir(t)
			archive, _ := pack(t, source)
			shell(t, target, "tar -xpf - --numeric-owner --acls --xattrs --xattrs-include='*' --warning=no-timestamp", archive)
			sameFiles(t, blur(snapshot(t, source), withoutAtime), blur(snapshot(t, target), withoutAtime))
		})
	}
}

func TestGNUTarReadsACLsWithoutAttributes(t *testing.T) {
	needGNUTar(t)
	source, target := tempDir(t), tempDir(t)
	shell(t, source, "mkdir d", nil)
	setACL(t, source+"/d", accessACL, someACL)
	setACL(t, source+"/d", defaultACL, someACL)

	archive, _ := pack(t, source)
	shell(t, target, "tar -xpf - --acls", archive)
	sameFiles(t, blur(snapshot(t, source), withoutAtime), blur(snapshot(t, target), withoutAtime))
}

func TestOtherProgramsListTheArchive(t *testing.T) {
	// Each script prints a line for each entry.
	for program, script := range map[string]string{
		"busybox": `busybox tar -tf - | grep -a '^\./'`,
		"python3": `python3 -c 'import sys, tarfile; [print(m.size) for m in tarfile.open(fileobj=sys.stdin.buffer, mode="r|")]'`,
	} {
		t.Run(program, func(t *testing.T) {
			if _, err := exec.LookPath(program); err != nil {
				prereq.Optional(t, "install "+program)
			}
			dir := tempDir(t)
			for _, tr := range awkwardTrees() {
				if !tr.needsRoot {
					must(t, os.Mkdir(dir+"/"+tr.name, 0o755))
					tr.build(t, dir+"/"+tr.name)
				}
			}

			archive, summary := pack(t, dir)
			if got := bytes.Count(shell(t, dir, script, archive), []byte("\n")); int64(got) != summary.Files+1 {
				t.Errorf("it lists %d entries, want %d and the root", got, summary.Files)
			}
		})
	}
}

// countEntries reads an archive with package archive/tar.
func countEntries(archive []byte) (int64, error) {
	r := tar.NewReader(bytes.NewReader(archive))
	for count := int64(0); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return count, nil
		}
		if err != nil {
			return count, err
		}
		if h.Typeflag != tar.TypeXGlobalHeader {
			count++
		}
	}
}

func TestGoListsTheArchive(t *testing.T) {
	for _, tr := range awkwardTrees() {
		t.Run(tr.name, func(t *testing.T) {
			archive, summary := pack(t, tr.make(t))
			if got, err := countEntries(archive); err != nil || got != summary.Files+1 {
				t.Errorf("got %d entries and %v, want %d and the root", got, err, summary.Files)
			}
		})
	}
}

func TestHeaderOfAFileOf8GiB(t *testing.T) {
	var c encoder
	headers, err := c.encode(&entry{path: "large", mode: unix.S_IFREG, size: 8 << 30})
	must(t, err)

	theirs, err := tar.NewReader(bytes.NewReader(headers)).Next()
	must(t, err)
	r, err := newReader(bytes.NewReader(headers))
	must(t, err)
	ours, err := r.next()
	must(t, err)
	if theirs.Size != 8<<30 || ours.size != 8<<30 {
		t.Errorf("archive/tar reads the size %d, and this package %d", theirs.Size, ours.size)
	}
}

func TestUnpackRestoresWhatGNUTarPacks(t *testing.T) {
	needGNUTar(t)
	for _, tr := range awkwardTrees() {
		t.Run(tr.name, func(t *testing.T) {
			source, target := tr.make(t), tempDir(t)
			archive := shell(t, source, "tar -cSf - --format=posix --acls --xattrs --xattrs-include='*' .", nil)
			_, err := Unpack(bytes.NewReader(archive), target)
			must(t, err)
			sameFiles(t, blur(snapshot(t, source), withoutAtime), blur(snapshot(t, target), withoutAtime))
		})
	}
}

func TestUnpackReadsAllFormatsOfGNUTar(t *testing.T) {
	needGNUTar(t)
	long := func(t *testing.T, dir string) {
		name := strings.Repeat("d", 90) + "/" + strings.Repeat("f", 90)
		shell(t, dir, "mkdir $(dirname "+name+"); echo long >"+name, nil)
	}
	sparse := func(t *testing.T, dir string) {
		long(t, dir)
		must(t, os.Symlink(strings.Repeat("t", 300), dir+"/link"))
		offsets := []int64{1 << 39}
		for i := range int64(50) {
			offsets = append(offsets, i<<16)
		}
		writeSparse(t, dir+"/sparse", 1<<40, offsets...)
	}
	acls := func(t *testing.T, dir string) {
		setACL(t, dir+"/a/file", accessACL, someACL)
		setACL(t, dir+"/a", defaultACL, someACL)
	}

	for command, add := range map[string]func(*testing.T, string){
		"rm fifo; tar -cf - --format=v7 .":                         script(""),
		"tar -cf - --format=ustar .":                               long,
		"tar -cSf - --format=oldgnu .":                             sparse,
		"tar -cSf - --format=gnu .":                                sparse,
		"tar -cSf - --format=posix --sparse-version=0.0 .":         sparse,
		"tar -cSf - --format=posix --sparse-version=0.1 .":         sparse,
		"tar -cSf - --format=posix --sparse-version=1.0 .":         sparse,
		"tar -cf - --acls .":                                       acls,
		"find . -depth | tar -cf - --no-recursion -T -":            long,
		"find . | rev | sort | rev | tar -c --acls --no-recur -T-": acls,
	} {
		t.Run(command, func(t *testing.T) {
			source, target := tempDir(t), tempDir(t)
			ordinaryTree(t, source)
			add(t, source)
			archive := shell(t, source, command, nil)
			_, err := Unpack(bytes.NewReader(archive), target)
			must(t, err)

			inSeconds := func(f *facts) { f.Atime, f.Mtime = "", strings.Fields(f.Mtime)[0] }
			sameFiles(t, blur(snapshot(t, source), inSeconds), blur(snapshot(t, target), inSeconds))
		})
	}
}

func TestUnpackCreatesMissingDirectories(t *testing.T) {
	dir := tempDir(t)
	must(t, os.Chmod(dir, 0o710))
	late := tar.Header{Typeflag: tar.TypeDir, Name: "late", ModTime: time.Unix(1000, 0)}
	archive := foreign(t, fileHeader("a/b/f"), fileHeader("late/f"), late, fileHeader("a//./g"), fileHeader("late/g"))
	_, err := Unpack(bytes.NewReader(archive), dir)
	must(t, err)

	got := string(shell(t, dir, "stat -c '%n %a' . a a/b a/g late; stat -c %Y late", nil))
	if want := ". 710\na 755\na/b 755\na/g 700\nlate 700\n1000\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestUnpackReadsTheRecordsOfBSDTar(t *testing.T) {
	dir := tempDir(t)
	archive := withRecords(t, 0,
		"LIBARCHIVE.xattr.user.a%20b", "aGk", "SCHILY.xattr.user.a%20b", "hi", "SCHILY.ino", "7", "RHT.security.selinux", "label",
		"SCHILY.acl.access", "user::rwx,group::r--,other::---,user:ann:r-x:54321,group:staff:rw-:54322,mask::rwx")
	_, err := Unpack(bytes.NewReader(archive), dir)
	must(t, err)

	got := snapshot(t, dir)["./file"]
	rules, _ := parseACL(someACL)
	if len(got.Xattrs) != 2 || got.Xattrs["user.a b"] != "hi" || got.Xattrs[accessACL] != rules.value() || got.Mode != "100770" {
		t.Errorf("got %+v", got)
	}
}
