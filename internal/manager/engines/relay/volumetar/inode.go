//go:build linux

package volumetar

import (
	"errors"
	"strconv"
	"unsafe"

	"golang.org/x/sys/unix"
)

// inode addresses a file without following a symbolic link. Regular files and directories are open. Other files cannot be opened
// safely, and are addressed by their directory and their name.
type inode struct {
	fd   int    // of the file if name is empty, and otherwise of its directory
	name string // has no slash
}

func (n inode) isOpen() bool { return n.name == "" }

// procPath serves the calls for extended attributes, which take a directory's descriptor only since Linux 6.13.
func (n inode) procPath() string { return "/proc/self/fd/" + strconv.Itoa(n.fd) + "/" + n.name }

func (n inode) stat(stat *unix.Stat_t) error {
	return failed("stat", retry(func() error {
		if n.isOpen() {
			return unix.Fstat(n.fd, stat)
		}
		return unix.Fstatat(n.fd, n.name, stat, unix.AT_SYMLINK_NOFOLLOW)
	}))
}

func (n inode) chown(uid, gid uint32) error {
	return failed("set the owner", retry(func() error {
		if n.isOpen() {
			return unix.Fchown(n.fd, int(uid), int(gid))
		}
		return unix.Fchownat(n.fd, n.name, int(uid), int(gid), unix.AT_SYMLINK_NOFOLLOW)
	}))
}

// chmod must not be called for a symbolic link, which it would follow.
func (n inode) chmod(mode uint32) error {
	return failed("set the mode", retry(func() error {
		if n.isOpen() {
			return unix.Fchmod(n.fd, mode&permissionBits)
		}
		return unix.Fchmodat(n.fd, n.name, mode&permissionBits, 0)
	}))
}

func (n inode) setTimes(atime, mtime unix.Timespec) error {
	times := [2]unix.Timespec{atime, mtime}
	return failed("set the times", retry(func() error {
		if !n.isOpen() {
			return unix.UtimesNanoAt(n.fd, n.name, times[:], unix.AT_SYMLINK_NOFOLLOW)
		}

		// This is futimens, which package unix lacks.
		if _, _, errno := unix.Syscall6(unix.SYS_UTIMENSAT, uintptr(n.fd), 0, uintptr(unsafe.Pointer(&times)), 0, 0, 0); errno != 0 {
			return errno
		}
		return nil
	}))
}

// retry repeats a call that a signal has interrupted. The Go runtime sends signals, and network file systems do not restart calls.
func retry(call func() error) error {
	for {
		if err := call(); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

// retryCount is like retry, for a call with a result.
func retryCount(call func() (int, error)) (int, error) {
	for {
		if n, err := call(); !errors.Is(err, unix.EINTR) {
			return n, err
		}
	}
}

func openAt(dir int, name string, flags int, mode uint32) (int, error) {
	return retryCount(func() (int, error) { return unix.Openat(dir, name, flags|unix.O_CLOEXEC, mode) })
}

// openToRead leaves the access time alone if the caller has the right to.
func openToRead(dir int, name string, flags int) (int, error) {
	fd, err := openAt(dir, name, flags|unix.O_RDONLY|unix.O_NOATIME, 0)
	if errors.Is(err, unix.EPERM) {
		fd, err = openAt(dir, name, flags|unix.O_RDONLY, 0)
	}
	return fd, failed("open", err)
}

// release closes a descriptor through which no data was written.
func release(fd int) {
	unix.Close(fd) //nolint:errcheck // only written data can make it fail
}
