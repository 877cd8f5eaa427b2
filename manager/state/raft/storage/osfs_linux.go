package storage

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// dataSync calls fdatasync. It repeats the call only after a signal has interrupted it.
func dataSync(f *os.File) error {
	conn, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var serr error
	err = conn.Control(func(fd uintptr) {
		for {
			serr = syscall.Fdatasync(int(fd))
			if serr != syscall.EINTR {
				return
			}
		}
	})
	if err != nil {
		return err
	}
	if serr != nil {
		return &os.PathError{Op: "fdatasync", Path: f.Name(), Err: serr}
	}
	return nil
}

// dropCache removes the file's synced pages from the kernel's cache, so that the next reads show what is on the disk.
func (f osFile) dropCache() {
	unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) //nolint:errcheck,gosec // without it, the reads come from the cache
}
