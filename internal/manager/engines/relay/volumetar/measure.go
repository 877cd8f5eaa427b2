//go:build linux

package volumetar

import (
	"math"

	"golang.org/x/sys/unix"
)

// Usage describes a volume and the room on its file system. It counts neither the root nor an empty lost+found in it.
type Usage struct {
	Files     int64 // the inodes that a copy needs
	Bytes     int64 // what a copy needs on disk: the allocated blocks, those of hard links once
	FreeBytes int64 // without the reserve for root; math.MaxInt64 if the file system has no size
	FreeFiles int64 // -1 if the file system has no such limit
	IsEmpty   bool
}

// Measure returns the usage of dir. If files come and go meanwhile, the result is an estimate.
func Measure(dir string) (Usage, error) {
	root, err := openRoot(dir)
	if err != nil {
		return Usage{}, err
	}
	defer release(root)

	var fs unix.Statfs_t
	if err := retry(func() error { return unix.Fstatfs(root, &fs) }); err != nil {
		return Usage{}, fileError("", failed("ask for the free space", err))
	}
	m := measurer{links: map[fileID]uint64{}, buffer: make([]byte, listingBufferSize)}
	unit := max(fs.Frsize, 1)
	m.usage.FreeBytes = int64(min(fs.Bavail, uint64(math.MaxInt64/unit))) * unit
	m.usage.FreeFiles = int64(min(fs.Ffree, math.MaxInt64))
	if fs.Blocks == 0 {
		m.usage.FreeBytes = math.MaxInt64
	}
	if fs.Files == 0 {
		m.usage.FreeFiles = -1
	}

	children, err := listRoot(root, m.buffer)
	if err != nil {
		return Usage{}, fileError("", err)
	}
	m.usage.IsEmpty = len(children) == 0
	if err := m.addAll(root, children); err != nil {
		return Usage{}, err
	}
	return m.usage, nil
}

type measurer struct {
	usage  Usage
	trail  trail
	links  map[fileID]uint64 // how many names of a counted file are still to come
	buffer []byte
}

func (m *measurer) addAll(dir int, children []child) error {
	for _, c := range children {
		m.trail.push(c.name)
		if err := m.add(dir, c.name); err != nil {
			return err
		}
		m.trail.pop()
	}
	return nil
}

func (m *measurer) add(dir int, name string) error {
	var stat unix.Stat_t
	if err := (inode{dir, name}).stat(&stat); err != nil {
		return m.tolerate(err)
	}
	if !m.isCounted(&stat) {
		m.usage.Files++
		m.usage.Bytes += stat.Blocks * blockSize
	}
	if stat.Mode&unix.S_IFMT != unix.S_IFDIR {
		return nil
	}

	fd, err := openDirectory(dir, name)
	if err != nil {
		return m.tolerate(err)
	}
	defer release(fd)

	children, err := list(fd, m.buffer)
	if err != nil {
		return m.tolerate(err)
	}
	return m.addAll(fd, children)
}

// isCounted reports whether the file has been seen under another name.
func (m *measurer) isCounted(stat *unix.Stat_t) bool {
	if !hasOtherNames(stat) {
		return false
	}

	id := idOf(stat)
	missing, isKnown := m.links[id]
	if !isKnown {
		missing = uint64(stat.Nlink)
	}
	m.links[id] = missing - 1
	if missing == 1 {
		delete(m.links, id)
	}
	return isKnown
}

func (m *measurer) tolerate(err error) error {
	if isGone(err) {
		return nil
	}
	return m.trail.blame(err)
}
