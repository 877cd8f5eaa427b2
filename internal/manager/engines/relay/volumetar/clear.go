//go:build linux

package volumetar

import (
	"errors"

	"golang.org/x/sys/unix"
)

// Clear removes everything in dir, durably, and makes dir like the root of a new volume: it belongs to the caller, and has the mode 0755,
// no ACLs and no attributes of users or of root. A directory lost+found remains, but is emptied. Clear stops at another file system.
func Clear(dir string) error {
	fd, err := openRoot(dir)
	if err != nil {
		return err
	}
	defer release(fd)

	c := clearer{buffer: make([]byte, listingBufferSize)}
	if err := c.resetRoot(inode{fd: fd}); err != nil {
		return fileError("", err)
	}
	if err := c.removeChildren(fd); err != nil {
		return err
	}
	return syncVolume(fd)
}

type clearer struct {
	device uint64 // of the root
	trail  trail
	buffer []byte
}

func (c *clearer) resetRoot(root inode) error {
	var stat unix.Stat_t
	if err := root.stat(&stat); err != nil {
		return err
	}
	c.device = stat.Dev

	// A file system that does not let root change an owner, such as NFS, has not let Unpack do so either.
	if err := root.chown(uint32(unix.Geteuid()), uint32(unix.Getegid())); err != nil && !errors.Is(err, unix.EPERM) {
		return err
	}
	if err := root.chmod(impliedMode); err != nil && !errors.Is(err, unix.EPERM) {
		return err
	}

	xattrs, err := root.xattrs(c.buffer)
	if err != nil {
		return err
	}
	return root.removeXattrs(xattrs)
}

func (c *clearer) removeChildren(dir int) error {
	children, err := list(dir, c.buffer)
	if err != nil {
		return c.trail.blame(err)
	}

	for _, child := range children {
		c.trail.push(child.name)
		if err := c.remove(dir, child.name); err != nil {
			return err
		}
		c.trail.pop()
	}
	return nil
}

func (c *clearer) remove(parent int, name string) error {
	err := retry(func() error { return unix.Unlinkat(parent, name, 0) })
	if errors.Is(err, unix.EISDIR) {
		if err := c.empty(parent, name); err != nil {
			return err
		}
		if len(c.trail) == 1 && name == lostAndFound {
			return nil
		}
		err = retry(func() error { return unix.Unlinkat(parent, name, unix.AT_REMOVEDIR) })
	}

	if errors.Is(err, unix.ENOENT) {
		return nil
	}
	return c.trail.blame(failed("remove", err))
}

func (c *clearer) empty(parent int, name string) error {
	// O_PATH needs no permission, and pins the directory that the following calls mean.
	pinned, err := openAt(parent, name, unix.O_PATH|unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return c.trail.blame(failed("open", err))
	}
	fd, err := c.openWritable(pinned)
	release(pinned)
	if err != nil {
		return c.trail.blame(err)
	}

	defer release(fd)
	return c.removeChildren(fd)
}

// openWritable opens a directory, and gives its owner the permissions that only root can do without.
func (c *clearer) openWritable(pinned int) (int, error) {
	var stat unix.Stat_t
	if err := (inode{fd: pinned}).stat(&stat); err != nil {
		return 0, err
	}
	if stat.Dev != c.device {
		return 0, errors.New("is on another file system; unmount it")
	}

	if stat.Mode&0o700 != 0o700 {
		if err := unix.Chmod(inode{fd: pinned}.procPath(), 0o700); err != nil {
			return 0, failed("set the mode", err)
		}
	}
	return openDirectory(pinned, ".")
}
