//go:build linux

package volumetar

import (
	"errors"
	"io"

	"golang.org/x/sys/unix"
)

// Pack writes an archive of dir to w. If it fails, the output ends in the middle of an entry, so that no tar takes it for complete.
//
// Without live, Pack fails if a file or a directory changes while it is read. With live, a file is archived with the size that it had
// when it was opened, filled up with zeros if it shrinks, and a file that vanishes before that is left out.
func Pack(w io.Writer, dir string, live bool) (Summary, error) {
	p := packer{out: newWriter(w), isLive: live, links: map[fileID]firstName{}, buffer: make([]byte, listingBufferSize)}
	root, err := p.packRoot(dir)
	if err != nil {
		return Summary{}, p.out.abort(err)
	}
	return p.out.finish(&root)
}

type packer struct {
	out    *writer
	isLive bool
	trail  trail
	links  map[fileID]firstName // the files of which some names are still to come
	buffer []byte
}

// firstName is the name under which the archive holds a file with several names.
type firstName struct {
	path    string
	ctime   unix.Timespec
	missing uint64 // the number of its other names that have not been seen
}

// changedError reports that the file is no longer what Pack has seen of it.
type changedError struct{}

func (changedError) Error() string {
	return "changed while it was read; stop what writes to the volume"
}

// tolerate names the current file in an error. In a live copy, it drops an error that only says that the file has changed.
func (p *packer) tolerate(err error) error {
	if err == nil {
		return nil
	}
	if !isGone(err) && !errors.Is(err, changedError{}) {
		return p.trail.blame(err)
	}
	if p.isLive {
		return nil
	}
	return p.trail.blame(changedError{})
}

func (p *packer) packRoot(dir string) (entry, error) {
	fd, err := openRoot(dir)
	if err != nil {
		return entry{}, err
	}
	defer release(fd)

	var stat unix.Stat_t
	if err := (inode{fd: fd}).stat(&stat); err != nil {
		return entry{}, p.trail.blame(err)
	}
	root, err := p.describe(inode{fd: fd}, &stat)
	if err != nil {
		return entry{}, p.trail.blame(err)
	}

	// Without /proc, the attributes of a symbolic link are not found, and a live copy would leave the link out.
	if err := unix.Access(inode{fd, "."}.procPath(), unix.F_OK); err != nil {
		return entry{}, failed("look for the volume in /proc", err)
	}
	return root, p.packChildren(fd, &stat)
}

func (p *packer) packChildren(dir int, before *unix.Stat_t) error {
	children, err := list(dir, p.buffer)
	if err != nil {
		return p.tolerate(err)
	}

	for _, c := range children {
		p.trail.push(c.name)
		if err := p.packChild(dir, c); err != nil {
			return err
		}
		p.trail.pop()

		if p.out.err != nil {
			return p.out.err
		}
	}
	return p.tolerate(p.checkUnchanged(inode{fd: dir}, before))
}

func (p *packer) packChild(dir int, c child) error {
	if err := p.trail.checkDepth(); err != nil {
		return err
	}

	var stat unix.Stat_t
	file, err := openChild(dir, c, &stat)
	if err != nil {
		return p.tolerate(err)
	}
	if file.isOpen() {
		defer release(file.fd)
	}

	isWritten, err := p.packFile(file, &stat)
	if isWritten && stat.Mode&unix.S_IFMT == unix.S_IFDIR {
		return p.packChildren(file.fd, &stat)
	}
	if isWritten && err != nil {
		return p.trail.blame(err) // a live copy cannot leave out what it has begun
	}
	return p.tolerate(err)
}

// openChild fills stat, and opens the child if it is a regular file or a directory.
func openChild(dir int, c child, stat *unix.Stat_t) (inode, error) {
	isOpenable := func(kind uint32) bool { return kind == unix.S_IFREG || kind == unix.S_IFDIR }

	if !isOpenable(c.kind) {
		file := inode{dir, c.name}
		if err := file.stat(stat); err != nil || !isOpenable(stat.Mode&unix.S_IFMT) {
			return file, err
		}
	}

	// The name may have become a FIFO or a terminal since it was listed.
	fd, err := openToRead(dir, c.name, unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_NOCTTY)
	if err != nil {
		return inode{}, err
	}
	file := inode{fd: fd}
	err = file.stat(stat)
	if err == nil && !isOpenable(stat.Mode&unix.S_IFMT) {
		err = changedError{}
	}
	if err != nil {
		release(fd)
	}
	return file, err
}

// packFile writes the entry of one file of any type, and reports whether it has begun to do so.
func (p *packer) packFile(file inode, stat *unix.Stat_t) (bool, error) {
	if isLink, err := p.packHardLink(stat); isLink || err != nil {
		return isLink, err
	}

	e, err := p.describe(file, stat)
	if err != nil {
		return false, err
	}
	if err := p.out.begin(&e); err != nil {
		return false, err
	}
	if hasOtherNames(stat) {
		p.links[idOf(stat)] = firstName{e.path, stat.Ctim, uint64(stat.Nlink) - 1}
	}
	if e.kind() == unix.S_IFDIR {
		return true, nil
	}

	for _, region := range e.data() {
		if err := p.packData(file.fd, region); err != nil {
			return true, err
		}
	}
	return true, p.checkUnchanged(file, stat)
}

// packHardLink writes a link if the archive already holds the file, and reports whether it did.
func (p *packer) packHardLink(stat *unix.Stat_t) (bool, error) {
	id := idOf(stat)
	first, isKnown := p.links[id]
	if !isKnown || !hasOtherNames(stat) {
		return false, nil
	}

	// The number of the inode may now belong to another file. A second copy is always safe, while a link to the wrong file is not.
	if first.ctime != stat.Ctim {
		if p.isLive {
			return false, nil
		}
		return false, changedError{}
	}

	first.missing--
	if first.missing == 0 {
		delete(p.links, id)
	} else {
		p.links[id] = first
	}
	e := entryOf(p.trail.path(), stat)
	e.isHardLink, e.target, e.size = true, first.path, 0
	return true, p.out.begin(&e)
}

func (p *packer) describe(file inode, stat *unix.Stat_t) (entry, error) {
	e := entryOf(p.trail.path(), stat)
	var err error
	if e.xattrs, err = file.xattrs(p.buffer); err != nil {
		return e, err
	}

	switch e.kind() {
	case unix.S_IFREG:
		e.extents, e.isSparse, err = findExtents(file.fd, e.size)
	case unix.S_IFLNK:
		e.target, err = p.readLink(file)
	}
	return e, err
}

func (p *packer) readLink(link inode) (string, error) {
	size, err := retryCount(func() (int, error) { return unix.Readlinkat(link.fd, link.name, p.buffer) })
	if errors.Is(err, unix.EINVAL) {
		return "", changedError{}
	}
	if err != nil {
		return "", failed("read the link", err)
	}
	return string(p.buffer[:size]), nil
}

func (p *packer) packData(fd int, region extent) error {
	hasShrunk := false
	for region.length > 0 && p.out.err == nil {
		room := p.out.room(region.length)
		n := 0
		if !hasShrunk {
			var err error
			if n, err = retryCount(func() (int, error) { return unix.Pread(fd, room, region.offset) }); err != nil {
				return failed("read", err)
			}
		}

		if n == 0 {
			if !p.isLive {
				return changedError{}
			}
			hasShrunk = true
			clear(room)
			n = len(room)
		}
		p.out.commit(n)
		region = extent{region.offset + int64(n), region.length - int64(n)}
	}
	return nil
}

func (p *packer) checkUnchanged(file inode, before *unix.Stat_t) error {
	if p.isLive {
		return nil
	}

	var now unix.Stat_t
	if err := file.stat(&now); err != nil {
		return err
	}
	if now.Ctim != before.Ctim || now.Mtim != before.Mtim || now.Size != before.Size {
		return changedError{}
	}
	return nil
}
