//go:build linux

package volumetar

import (
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// These limits bound the memory and the descriptors that an archive can claim. Pack has the same limits as Unpack, so that it never writes
// an archive that cannot be restored.
const (
	maxDepth   = 1 << 14  // nested directories
	maxRecords = 16 << 20 // bytes in the names and extended attributes of one file
	maxExtents = 4 << 20  // regions with data in one sparse file
)

const permissionBits = 0o7777

// entry describes one name in a volume.
type entry struct {
	path         string // relative to the root and clean; empty for the root
	mode         uint32 // the type and the permissions, as in stat
	uid, gid     uint32
	mtime, atime unix.Timespec // atime is noTime() if the archive has none
	xattrs       []xattr       // these include the ACLs

	isHardLink bool
	target     string // of a symbolic or a hard link
	device     uint64

	size     int64 // of a regular file, with its holes
	isSparse bool
	extents  []extent // where a sparse file has data
}

type xattr struct{ name, value string }

type extent struct{ offset, length int64 }

// noTime returns the time that utimensat leaves as it is.
func noTime() unix.Timespec { return unix.Timespec{Nsec: unix.UTIME_OMIT} }

func entryOf(path string, stat *unix.Stat_t) entry {
	e := entry{path: path, mode: stat.Mode, uid: stat.Uid, gid: stat.Gid, mtime: stat.Mtim, atime: stat.Atim}
	switch e.kind() {
	case unix.S_IFREG:
		e.size = stat.Size
	case unix.S_IFCHR, unix.S_IFBLK:
		e.device = stat.Rdev
	}
	return e
}

func (e *entry) kind() uint32 { return e.mode & unix.S_IFMT }

// data returns the regions of the file that the archive holds.
func (e *entry) data() []extent {
	if e.isSparse {
		return e.extents
	}
	return []extent{{0, e.size}}
}

// dataSize returns the size of the file without its holes.
func (e *entry) dataSize() (size int64) {
	for _, region := range e.data() {
		size += region.length
	}
	return size
}

func (e *entry) hasXattr(name string) bool {
	return slices.ContainsFunc(e.xattrs, func(x xattr) bool { return x.name == name })
}

// cleanPath turns a name from an archive into the path of an entry. It reports false if the name could lead out of the volume.
func cleanPath(name string) (string, bool) {
	if strings.HasPrefix(name, "/") {
		return "", false
	}

	var path strings.Builder
	path.Grow(len(name))
	for part := range strings.SplitSeq(name, "/") {
		switch part {
		case "", ".":
			continue
		case "..":
			return "", false
		}
		if path.Len() > 0 {
			path.WriteByte('/')
		}
		path.WriteString(part)
	}
	return path.String(), true
}

// splitPath returns the path of an entry's directory, and the entry's name in it.
func splitPath(path string) (dir, name string) {
	slash := strings.LastIndexByte(path, '/')
	return path[:max(slash, 0)], path[slash+1:]
}
