//go:build linux

package volumetar

import (
	"errors"
	"fmt"
	"strconv"

	"golang.org/x/sys/unix"
)

// ArchiveError reports input that is truncated, damaged, foreign or hostile.
type ArchiveError struct{ Reason string }

func (e ArchiveError) Error() string { return e.Reason }

func truncated() error {
	return ArchiveError{"the archive is truncated; check that it was saved and transferred completely"}
}

func damaged(format string, args ...any) error {
	return ArchiveError{"the archive is damaged: " + fmt.Sprintf(format, args...) + "; use another copy of it"}
}

// refused reports an entry that is well-formed, but cannot or must not be restored.
func refused(path, format string, args ...any) error {
	return ArchiveError{"the archive's entry " + quote(path) + " " + fmt.Sprintf(format, args...)}
}

// fileError names the file that a system call has failed on. It returns nil for nil.
func fileError(path string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, unix.ENOSPC), errors.Is(err, unix.EDQUOT):
		return fmt.Errorf("the volume's disk is full; free some space and try again: %s: %w", quote(path), err)
	}
	return fmt.Errorf("%s: %w", quote(path), err)
}

// failed names the operation that has failed. It returns nil for nil.
func failed(operation string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", operation, err)
}

// quote makes a name fit for a message. Names may have any bytes and any length.
func quote(name string) string {
	const shown = 100 // bytes at each end

	switch {
	case name == "":
		name = "."
	case len(name) > 2*shown:
		name = name[:shown] + "..." + name[len(name)-shown:]
	}
	return strconv.Quote(name)
}
