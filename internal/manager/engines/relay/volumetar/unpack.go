//go:build linux

package volumetar

import (
	"errors"
	"io"

	"golang.org/x/sys/unix"
)

// writebackStep is how much data of a file collects in memory before the kernel is asked to write it, which keeps the last sync short.
const writebackStep = 8 << 20

// Unpack extracts an archive into dir, which must be empty. It reads r to its end. If it returns nil, the archive was intact, and the copy
// is verified and durable. Otherwise, dir holds a part of the files, which Clear removes.
//
// It also takes the archives of other programs. Those have no checksum, so that only damage to their structure is noticed.
func Unpack(r io.Reader, dir string) (Summary, error) {
	root, err := openRoot(dir)
	if err != nil {
		return Summary{}, err
	}
	defer release(root)

	buffer := make([]byte, listingBufferSize)
	children, err := listRoot(root, buffer)
	if err != nil {
		return Summary{}, fileError("", err)
	}
	if len(children) > 0 {
		return Summary{}, errors.New("the volume is not empty: it contains " + quote(children[0].name))
	}

	summary, err := extract(r, root, buffer)
	if err != nil {
		return Summary{}, err
	}
	return summary, syncVolume(root)
}

// syncVolume takes one call for all files, where an fsync for each would take minutes.
func syncVolume(root int) error {
	// syncfs reports failed writes only since Linux 5.8. On older kernels, fsync at least reports a journal that has failed.
	err := retry(func() error { return unix.Syncfs(root) })
	if err == nil {
		err = retry(func() error { return unix.Fsync(root) })
		if errors.Is(err, unix.EINVAL) {
			err = nil // the file system does not sync directories
		}
	}
	return fileError("", failed("sync", err))
}

type unpacker struct {
	in     *reader
	cursor *cursor
	buffer []byte
}

func extract(r io.Reader, root int, buffer []byte) (Summary, error) {
	in, err := newReader(r)
	if err != nil {
		return Summary{}, err
	}
	cursor, err := newCursor(root, buffer)
	if err != nil {
		return Summary{}, err
	}
	defer cursor.close()

	u := unpacker{in: in, cursor: cursor, buffer: buffer}
	for {
		e, err := in.next()
		if err != nil {
			return Summary{}, err
		}
		if e == nil {
			return in.tally.summary(), cursor.finish()
		}
		if err := u.unpackEntry(e); err != nil {
			return Summary{}, err
		}
	}
}

func (u *unpacker) unpackEntry(e *entry) error {
	if e.kind() == unix.S_IFDIR {
		if _, err := u.cursor.moveTo(e.path); err != nil {
			return err
		}
		return u.cursor.describe(*e)
	}

	parent, name := splitPath(e.path)
	dir, err := u.cursor.moveTo(parent)
	if err != nil {
		return err
	}

	switch {
	case e.isHardLink:
		return u.unpackHardLink(inode{dir, name}, e)
	case e.kind() == unix.S_IFREG:
		return u.unpackFile(inode{dir, name}, e)
	}
	return u.unpackSpecial(inode{dir, name}, e)
}

// creationError explains why the file of an entry could not be created.
func creationError(e *entry, err error) error {
	if errors.Is(err, unix.EEXIST) {
		return refused(e.path, "occurs twice; pack each file only once")
	}
	return fileError(e.path, failed("create", err))
}

// unpackHardLink leaves the metadata alone, which the file has from its first entry.
func (u *unpacker) unpackHardLink(link inode, e *entry) error {
	parent, name := splitPath(e.target)
	err := u.cursor.visit(parent, func(dir int) error {
		var stat unix.Stat_t
		if err := (inode{dir, name}).stat(&stat); err != nil {
			return err
		}
		if stat.Mode&unix.S_IFMT == unix.S_IFDIR {
			return unix.EISDIR
		}

		// Without AT_SYMLINK_FOLLOW, a symbolic link gets another name, and its target is not touched.
		return retry(func() error { return unix.Linkat(dir, name, link.fd, link.name, 0) })
	})

	if isGone(err) || errors.Is(err, unix.EISDIR) {
		return refused(e.path, "is a hard link to %s, which is not an earlier file of the archive", quote(e.target))
	}
	return creationError(e, err)
}

func (u *unpacker) unpackSpecial(file inode, e *entry) error {
	err := retry(func() error {
		if e.kind() == unix.S_IFLNK {
			return unix.Symlinkat(e.target, file.fd, file.name)
		}
		return unix.Mknodat(file.fd, file.name, e.kind()|0o600, int(e.device))
	})
	if err != nil {
		return creationError(e, err)
	}
	return fileError(e.path, restore(file, e, u.buffer))
}

func (u *unpacker) unpackFile(file inode, e *entry) error {
	// The final permissions save a chmod. Only root can set attributes without the right to write, though.
	permissions := e.mode & 0o777
	if len(e.xattrs) > 0 {
		permissions = 0o600
	}

	// O_EXCL also refuses a symbolic link.
	fd, err := openAt(file.fd, file.name, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL, permissions)
	if err != nil {
		return creationError(e, err)
	}
	if err := u.unpackData(fd, e); err != nil {
		release(fd)
		return err
	}

	// A network file system may report a failed write only at the close.
	err = restore(inode{fd: fd}, e, u.buffer)
	return fileError(e.path, errors.Join(err, failed("close", unix.Close(fd))))
}

func (u *unpacker) unpackData(fd int, e *entry) error {
	if e.isSparse {
		if err := retry(func() error { return unix.Ftruncate(fd, e.size) }); err != nil {
			return fileError(e.path, failed("set the size", err))
		}
	}

	var unsyncedFrom, unsynced int64
	for _, region := range e.data() {
		for offset, end := region.offset, region.offset+region.length; offset < end; {
			data, err := u.in.take(end - offset)
			if err != nil {
				return err
			}
			if err := writeAt(fd, data, offset); err != nil {
				return fileError(e.path, err)
			}
			offset += int64(len(data))

			unsynced += int64(len(data))
			if unsynced >= writebackStep {
				//nolint:errcheck // it is only a hint, and the last sync reports failures
				unix.SyncFileRange(fd, unsyncedFrom, offset-unsyncedFrom, unix.SYNC_FILE_RANGE_WRITE)
				unsyncedFrom, unsynced = offset, 0
			}
		}
	}
	return nil
}

func writeAt(fd int, data []byte, offset int64) error {
	for len(data) > 0 {
		n, err := retryCount(func() (int, error) { return unix.Pwrite(fd, data, offset) })
		if err == nil && n == 0 {
			err = io.ErrShortWrite
		}
		if err != nil {
			return failed("write", err)
		}
		data, offset = data[n:], offset+int64(n)
	}
	return nil
}
