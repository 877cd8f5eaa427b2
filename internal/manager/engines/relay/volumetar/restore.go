//go:build linux

package volumetar

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"
)

// restore gives a file the metadata of its entry, and verifies it. The contents must be complete, since writing would change the
// metadata again.
func restore(file inode, e *entry, buffer []byte) error {
	// Asking is much cheaper than setting, and often the owner and the mode are already right.
	var stat unix.Stat_t
	if err := file.stat(&stat); err != nil {
		return err
	}

	// The owner comes first, because chown removes capabilities and the setuid and setgid bits.
	hasWrongOwner := stat.Uid != e.uid || stat.Gid != e.gid
	if hasWrongOwner {
		if err := file.chown(e.uid, e.gid); err != nil {
			return err
		}
	}

	// The ACLs come last, because they can take away the right to set other attributes.
	for _, wantsACL := range []bool{false, true} {
		for _, x := range e.xattrs {
			if isACL(x) != wantsACL {
				continue
			}
			if err := file.setXattr(x); err != nil {
				return err
			}
		}
	}

	mayHaveLostBits := hasWrongOwner && e.mode&(unix.S_ISUID|unix.S_ISGID) != 0
	mayHaveWrongMode := stat.Mode != e.mode || mayHaveLostBits || len(e.xattrs) > 0
	if mayHaveWrongMode && e.kind() != unix.S_IFLNK {
		if err := file.chmod(e.mode); err != nil {
			return err
		}
	}

	if err := file.setTimes(e.atime, e.mtime); err != nil {
		return err
	}
	return verify(file, e, buffer)
}

// verify reads the metadata back, because some file systems accept what they cannot store.
func verify(file inode, e *entry, buffer []byte) error {
	var stat unix.Stat_t
	if err := file.stat(&stat); err != nil {
		return err
	}

	got := entryOf(e.path, &stat)
	if e.kind() == unix.S_IFLNK { // Linux gives all links the same permissions
		got.mode = got.kind() | e.mode&permissionBits
	}
	switch {
	case got.uid != e.uid || got.gid != e.gid:
		return notKept(fmt.Sprintf("the owner %d:%d", e.uid, e.gid))
	case got.mode != e.mode:
		return notKept(fmt.Sprintf("the mode %04o", e.mode&permissionBits))
	case got.size != e.size:
		return notKept(fmt.Sprintf("the size %d", e.size))
	case got.device != e.device:
		return notKept("the device number")
	case got.mtime != e.mtime:
		return notKept("the modification time " + formatTime(e.mtime))
	case got.atime != e.atime && e.atime != noTime():
		return notKept("the access time " + formatTime(e.atime))
	}

	for _, x := range e.xattrs {
		value, err := file.xattr(x.name, buffer)
		if err != nil && !errors.Is(err, unix.ENODATA) {
			return err
		}
		if err != nil || value != x.value {
			return notKept("the extended attribute " + quote(x.name))
		}
	}
	return nil
}

func notKept(what string) error {
	return fmt.Errorf("the volume's file system did not keep %s; use a volume on another file system", what)
}
