//go:build linux

package volumetar

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// lostAndFound is the directory that mkfs makes at the root of a file system.
const lostAndFound = "lost+found"

// listingBufferSize serves both for listings and for extended attributes.
const listingBufferSize = xattrBufferSize

// child is a name in a directory.
type child struct {
	name string
	kind uint32 // the file type as in stat, or 0 if the file system does not report it
}

func openRoot(dir string) (int, error) {
	fd, err := openToRead(unix.AT_FDCWD, dir, unix.O_DIRECTORY)
	return fd, fileError(dir, err)
}

func openDirectory(parent int, name string) (int, error) {
	return openToRead(parent, name, unix.O_DIRECTORY|unix.O_NOFOLLOW)
}

// list returns the sorted contents of a directory that has not been read through this descriptor.
func list(dir int, buffer []byte) ([]child, error) {
	// The offsets in struct linux_dirent64.
	const lengthAt, typeAt, nameAt = 16, 18, 19

	var children []child
	for {
		size, err := retryCount(func() (int, error) { return unix.Getdents(dir, buffer) })
		if err != nil {
			return nil, failed("list", err)
		}
		if size == 0 {
			break
		}

		for rest := buffer[:size]; len(rest) > 0; {
			length := binary.NativeEndian.Uint16(rest[lengthAt:])
			if name := text(rest[nameAt:length]); name != "." && name != ".." {
				children = append(children, child{name, uint32(rest[typeAt]) << 12})
			}
			rest = rest[length:]
		}
	}

	// A name that is replaced meanwhile can be listed twice.
	slices.SortFunc(children, func(a, b child) int { return strings.Compare(a.name, b.name) })
	return slices.CompactFunc(children, func(a, b child) bool { return a.name == b.name }), nil
}

// listRoot is like list, but leaves out an empty lost+found.
func listRoot(root int, buffer []byte) ([]child, error) {
	children, err := list(root, buffer)
	return slices.DeleteFunc(children, func(c child) bool {
		return c.name == lostAndFound && isEmptyDirectory(root, c.name, buffer)
	}), err
}

func isEmptyDirectory(parent int, name string, buffer []byte) bool {
	fd, err := openDirectory(parent, name)
	if err != nil {
		return false
	}
	defer release(fd)

	children, err := list(fd, buffer)
	return err == nil && len(children) == 0
}

// isGone reports whether a call has failed because a name that was listed has been removed, or has become a file of another type.
func isGone(err error) bool {
	var errno unix.Errno
	if !errors.As(err, &errno) {
		return false
	}
	return errno == unix.ENOENT || errno == unix.ESTALE || errno == unix.ENOTDIR || errno == unix.ELOOP || errno == unix.ENXIO
}

// trail is the way from the root to the file that a walk is at.
type trail []string

func (t *trail) push(name string) { *t = append(*t, name) }
func (t *trail) pop()             { *t = (*t)[:len(*t)-1] }
func (t *trail) path() string     { return strings.Join(*t, "/") }

// blame names the current file in an error. It returns nil for nil.
func (t *trail) blame(err error) error {
	if err == nil {
		return nil
	}
	return fileError(t.path(), err)
}

func (t *trail) checkDepth() error {
	if len(*t) > maxDepth {
		return t.blame(fmt.Errorf("is more than %d levels deep", maxDepth))
	}
	return nil
}

// fileID identifies a file that has several names.
type fileID struct{ device, inode uint64 }

func idOf(stat *unix.Stat_t) fileID { return fileID{stat.Dev, stat.Ino} }

func hasOtherNames(stat *unix.Stat_t) bool {
	return stat.Nlink > 1 && stat.Mode&unix.S_IFMT != unix.S_IFDIR
}
