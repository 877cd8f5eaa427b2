//go:build linux

package volumetar

import (
	"errors"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// cursor holds the directories from the root to the entry that Unpack is at.
//
// A directory gets its metadata when the cursor leaves it. Until then it is writable, and has no default ACL that its children could
// inherit. If an archive returns to a directory, the cursor reads the metadata back from the disk, so that it needs no memory for the
// directories that it has left.
type cursor struct {
	levels []level // the first is the root
	trail  trail   // the names of the other levels
	buffer []byte
}

type level struct {
	fd      int
	pending *entry  // what the directory gets when it is left, or nil if only its children have named it; its path is not used
	earlier []xattr // the attributes that it had when it was entered
}

// impliedMode is the mode of a directory that has no entry, and of a new volume.
const impliedMode = 0o755

// newCursor starts at root, which remains the caller's to close.
func newCursor(root int, buffer []byte) (*cursor, error) {
	c := &cursor{levels: []level{{fd: root}}, buffer: buffer}
	return c, c.trail.blame(c.reopen())
}

func (c *cursor) top() *level { return &c.levels[len(c.levels)-1] }

// shared returns the number of names at the start of a directory's path that the cursor holds, and the rest of the path.
func (c *cursor) shared(path string) (int, string) {
	for depth, held := range c.trail {
		name, rest, _ := strings.Cut(path, "/")
		if name != held {
			return depth, path
		}
		path = rest
	}
	return len(c.trail), path
}

// moveTo returns the descriptor of a directory, which it creates if necessary. The descriptor is valid until the next move.
func (c *cursor) moveTo(path string) (int, error) {
	depth, rest := c.shared(path)
	for len(c.trail) > depth {
		if err := c.leave(); err != nil {
			return 0, err
		}
	}

	for rest != "" {
		var name string
		name, rest, _ = strings.Cut(rest, "/")
		if err := c.enter(name); err != nil {
			return 0, err
		}
	}
	return c.top().fd, nil
}

func (c *cursor) enter(name string) error {
	parent := c.top().fd
	c.trail.push(strings.Clone(name)) // each level would otherwise keep a whole path alive

	err := retry(func() error { return unix.Mkdirat(parent, name, 0o700) })
	exists := errors.Is(err, unix.EEXIST)
	if err != nil && !exists {
		return c.trail.blame(failed("create", err))
	}

	fd, err := openDirectory(parent, name)
	if errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.ELOOP) {
		return refused(c.trail.path(), "is used as a directory, but is a symbolic link or another file")
	}
	if err != nil {
		return c.trail.blame(err)
	}

	c.levels = append(c.levels, level{fd: fd})
	if exists {
		return c.trail.blame(c.reopen())
	}
	return nil
}

// reopen prepares an existing directory for more children.
func (c *cursor) reopen() error {
	top := c.top()
	dir := inode{fd: top.fd}
	var stat unix.Stat_t
	err := dir.stat(&stat)
	if err == nil {
		top.earlier, err = dir.xattrs(c.buffer)
	}
	if err != nil {
		return err
	}

	e := entryOf("", &stat)
	e.xattrs = slices.DeleteFunc(slices.Clone(top.earlier), func(x xattr) bool { return !isACL(x) })
	top.pending = &e

	if err := dir.removeXattrs(e.xattrs); err != nil {
		return err
	}
	if stat.Mode&0o700 != 0o700 {
		return dir.chmod(stat.Mode | 0o700)
	}
	return nil
}

// describe sets what the current directory gets when it is left. A later entry for a directory replaces an earlier one.
func (c *cursor) describe(e entry) error {
	top := c.top()
	earlier := top.earlier

	e.path, e.target = "", ""
	top.pending, top.earlier = &e, nil
	return c.trail.blame(inode{fd: top.fd}.removeXattrs(earlier))
}

func (c *cursor) leave() error {
	if err := c.restoreTop(); err != nil {
		return err
	}

	release(c.top().fd)
	*c.top() = level{}
	c.levels = c.levels[:len(c.levels)-1]
	c.trail.pop()
	return nil
}

func (c *cursor) restoreTop() error {
	top := c.top()
	if top.pending == nil {
		return c.trail.blame(inode{fd: top.fd}.chmod(impliedMode))
	}
	return c.trail.blame(restore(inode{fd: top.fd}, top.pending, c.buffer))
}

// finish gives all remaining directories their metadata, also the root.
func (c *cursor) finish() error {
	if _, err := c.moveTo(""); err != nil {
		return err
	}
	return c.restoreTop()
}

// close releases the directories that a failure has left open.
func (c *cursor) close() {
	for _, l := range c.levels[1:] {
		release(l.fd)
	}
}

// visit calls use with the descriptor of an existing directory, without moving there and without changing anything.
func (c *cursor) visit(path string, use func(dir int) error) error {
	depth, rest := c.shared(path)
	held := c.levels[depth].fd

	dir := held
	for rest != "" {
		var name string
		name, rest, _ = strings.Cut(rest, "/")
		next, err := openAt(dir, name, unix.O_PATH|unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
		if dir != held {
			release(dir)
		}
		if err != nil {
			return failed("open", err)
		}
		dir = next
	}

	if dir != held {
		defer release(dir)
	}
	return use(dir)
}
