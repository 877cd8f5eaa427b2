//go:build linux

package volumetar

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"
)

// findExtents returns where a regular file has data, if it has holes. A file system that cannot report holes, such as NFS 3, has none.
// The number of a file's blocks is no shortcut: blocks for attributes, or beyond the end, can make up for a hole.
func findExtents(fd int, size int64) (extents []extent, isSparse bool, err error) {
	// ENXIO means that the file is empty. If it was not before, reading it will show that.
	hole, err := unix.Seek(fd, 0, unix.SEEK_HOLE)
	hasNoAnswer := errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOTSUP) || errors.Is(err, unix.ENXIO)
	if hasNoAnswer || hole >= size {
		return nil, false, nil
	}

	for data := int64(0); err == nil && data < size; {
		if hole > data {
			extents = append(extents, extent{data, min(hole, size) - data})
		}
		if len(extents) > maxExtents {
			return nil, false, fmt.Errorf("has more than %d holes", maxExtents)
		}
		if data, err = unix.Seek(fd, hole, unix.SEEK_DATA); err == nil {
			hole, err = unix.Seek(fd, data, unix.SEEK_HOLE)
		}
	}
	if errors.Is(err, unix.ENXIO) { // no data follows
		err = nil
	}
	return extents, true, failed("look for holes", err)
}
