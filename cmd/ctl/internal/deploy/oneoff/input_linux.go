package oneoff

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

// hasUnreadBytes reports whether data waits in a pipe or a socket.
func hasUnreadBytes(file *os.File) bool {
	raw, err := file.SyscallConn()
	if err != nil {
		return false
	}

	var unread uint32
	var askErr error
	err = raw.Control(func(fd uintptr) { unread, askErr = unix.IoctlGetUint32(int(fd), unix.TIOCINQ) })
	return err == nil && askErr == nil && unread > 0
}

// hasProducer reports whether a pipe is the standard output of a process, as in a shell's pipeline. The pipe of a CI runner is not.
func hasProducer(file *os.File) bool {
	raw, err := file.SyscallConn()
	if err != nil {
		return false
	}
	var stat unix.Stat_t
	var statErr error
	err = raw.Control(func(fd uintptr) { statErr = unix.Fstat(int(fd), &stat) })
	if err != nil || statErr != nil || stat.Mode&unix.S_IFMT != unix.S_IFIFO {
		return false
	}

	// The links are only read, because following one could hang on a file system that is down.
	pipe := "pipe:[" + strconv.FormatUint(stat.Ino, 10) + "]"
	processes, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
	return slices.ContainsFunc(processes, func(dir string) bool {
		target, err := os.Readlink(dir + "/fd/1")
		return err == nil && target == pipe
	})
}
