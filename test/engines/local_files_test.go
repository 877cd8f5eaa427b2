package engines

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// The values of two attributes in the kernel's format: an ACL that lets the user 1234 read, and the capability to bind low ports.
const (
	aclValue = "\x02\x00\x00\x00" + "\x01\x00\x07\x00\xff\xff\xff\xff" + "\x02\x00\x04\x00\xd2\x04\x00\x00" +
		"\x04\x00\x05\x00\xff\xff\xff\xff" + "\x10\x00\x05\x00\xff\xff\xff\xff" + "\x20\x00\x00\x00\xff\xff\xff\xff"
	capabilityValue = "\x01\x00\x00\x02\x00\x04\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
)

// writeAwkwardFiles fills a directory with what copies tend to lose. The file "large" is more than the buffers on the way can hold.
func writeAwkwardFiles(t testing.TB, dir string) {
	t.Helper()
	at := func(name string) string { return filepath.Join(dir, name) }
	write := func(name string) error { return os.WriteFile(at(name), []byte(name), 0o600) }
	setAttribute := func(name, key, value string) error { return unix.Lsetxattr(at(name), key, []byte(value), 0) }
	large := make([]byte, 48<<20)
	rand.Read(large)
	past := time.Unix(981173106, 123456789)

	err := errors.Join(
		os.WriteFile(at("large"), large, 0o600), write("sparse"), os.Truncate(at("sparse"), 1<<28),
		write("line\nbreak \xff"), write(strings.Repeat("n", 255)), os.Mkdir(at("closed"), 0o700), write("closed/inside"),
		write("setuid"), os.Lchown(at("setuid"), 70000, 80000), unix.Chmod(at("setuid"), 0o6755), os.Chtimes(at("setuid"), past, past),
		setAttribute("setuid", "security.capability", capabilityValue), setAttribute("setuid", "user.binary", "\x00\xff"),
		os.Link(at("setuid"), at("closed/hard")), os.Symlink("/etc/passwd", at("outside")), os.Lchown(at("outside"), 5, 6),
		unix.Mkfifo(at("fifo"), 0o640), unix.Mknod(at("device"), unix.S_IFCHR|0o660, int(unix.Mkdev(1, 3))), //nolint:gosec // it is small
		setAttribute("closed", "trusted.overlay.opaque", "y"), setAttribute("closed", "system.posix_acl_default", aclValue),
		setAttribute("large", "system.posix_acl_access", aclValue), unix.Chmod(at("closed"), 0), os.Chtimes(at("closed"), past, past),
		os.Lchown(dir, 1000, 999), unix.Chmod(dir, 0o2750), setAttribute(".", "user.root", "yes"), os.Chtimes(dir, past, past),
	)
	if err != nil {
		t.Fatal(err)
	}
}

// describeFiles returns a line with all properties of each file in a directory.
func describeFiles(t testing.TB, dir string) string {
	t.Helper()
	var lines strings.Builder
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}

		s := info.Sys().(*syscall.Stat_t)
		content, contentErr := describeContent(path, info)
		attributes, attributesErr := describeAttributes(path)
		fmt.Fprintf(&lines, "%q %o %d:%d %d links, device %d, %v, %s, %q\n",
			strings.TrimPrefix(path, dir), s.Mode, s.Uid, s.Gid, s.Nlink, s.Rdev, s.Mtim, content, attributes)
		return errors.Join(contentErr, attributesErr)
	})
	if err != nil {
		t.Fatal(err)
	}
	return lines.String()
}

func describeContent(path string, info fs.FileInfo) (string, error) {
	if info.Mode()&fs.ModeSymlink != 0 {
		return os.Readlink(path)
	}
	if !info.Mode().IsRegular() {
		return "no content", nil
	}

	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, f)
	isSparse := info.Sys().(*syscall.Stat_t).Blocks*512 < info.Size()/2 && info.Size() > 1<<20
	return fmt.Sprintf("%d bytes, sparse %v, %.8x", info.Size(), isSparse, sum.Sum(nil)), err
}

func describeAttributes(path string) (all []string, _ error) {
	buffer := make([]byte, 64<<10)
	n, err := unix.Llistxattr(path, buffer)
	if err != nil {
		return nil, err
	}
	for _, key := range strings.FieldsFunc(string(buffer[:n]), func(r rune) bool { return r == 0 }) {
		n, err := unix.Lgetxattr(path, key, buffer)
		if err != nil {
			return nil, err
		}
		all = append(all, key+"="+string(buffer[:n]))
	}
	slices.Sort(all)
	return all, nil
}
